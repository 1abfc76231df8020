import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints a group's translated offsets. The arguments are the target's brokers, the source's alias and the group. */
public class Translate {
    public static void main(String[] args) throws Exception {
        Map<String, Object> props = new HashMap<>(Map.of("bootstrap.servers", args[0]));
        RemoteClusterUtils.translateOffsets(props, args[1], args[2], Duration.ofMinutes(1))
            .forEach((partition, at) -> System.out.println("translated " + partition + " to " + at.offset() + "."));
        System.out.println("hops " + RemoteClusterUtils.replicationHops(props, args[1]) + ".");
    }
}
