import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.tools.TopicCommand;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/**
 * Runs each input line, such as "kafka-topics --list", as a command of Kafka's tools against the broker in the first
 * argument. One JVM serves all commands. The line "end of command" follows each command's output.
 */
public class KafkaTools {
    public static void main(String[] broker) throws Exception {
        System.setErr(System.out);
        Exit.setExitProcedure((code, message) -> {});
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; System.out.println("\nend of command")) {
            String[] words = (line + " --bootstrap-server " + broker[0]).split(" ");
            String[] args = Arrays.copyOfRange(words, 1, words.length);
            try {
                switch (words[0]) {
                    case "kafka-consumer-groups" -> ConsumerGroupCommand.main(args);
                    case "kafka-topics" -> TopicCommand.main(args);
                    case "kafka-configs" -> kafka.admin.ConfigCommand.main(args);
                    default -> throw new IllegalArgumentException("unknown tool " + words[0]);
                }
            } catch (Exception e) {
                System.out.println(e);
            }
        }
    }
}
