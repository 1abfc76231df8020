import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.node.*;
import com.mongodb.client.*;
import com.mongodb.client.model.*;
import java.io.*;
import java.lang.reflect.Proxy;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;
import org.apache.kafka.connect.transforms.Transformation;
import org.bson.*;
import org.bson.codecs.BsonDocumentCodec;
import org.bson.json.*;

/** Runs cases.json through the Java classes on the class path, and writes the recordings. */
@SuppressWarnings({"unchecked", "deprecation"})
public class Record {
    static final String MONGO = "com.mongodb.kafka.connect.", DEBEZIUM = "io.debezium.connector.mongodb.";
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonWriterSettings EXTENDED = JsonWriterSettings.builder().outputMode(JsonMode.EXTENDED).build();
    static final JsonConverter TYPED = new JsonConverter(), PLAIN = new JsonConverter();
    static JsonNode cases;
    static String uri;
    static MongoClient client;

    public static void main(String[] args) throws Exception {
        cases = JSON.readTree(new File("cases.json"));
        client = MongoClients.create(uri = args[1]);
        TYPED.configure(Map.of("replace.null.with.default", "false"), false);
        PLAIN.configure(Map.of("schemas.enable", "false"), false);
        if (args[0].equals("mongo")) {
            settings("sink", MONGO + "MongoSinkConnector");
            settings("source", MONGO + "MongoSourceConnector");
            forms();
            sink();
            faults();
            source("source", MONGO + "source.MongoSourceTask", "connection.uri");
        } else {
            settings("debezium", DEBEZIUM + "MongoDbConnector");
            unwrap(source("debezium", DEBEZIUM + "MongoDbConnectorTask", "mongodb.connection.string"));
        }
        client.getDatabase("golden").drop();
        System.exit(0);
    }

    static <T> T create(String name) throws Exception {
        return (T) Class.forName(name).getConstructor().newInstance();
    }

    static <T> T call(Object target, String name) throws Exception {
        var method = target.getClass().getDeclaredMethod(name);
        method.setAccessible(true);
        return (T) method.invoke(target);
    }

    static <T> T stub(Class<T> type, Map<String, Object> results) {
        return (T) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
            (p, method, args) -> results.get(method.getName()));
    }

    static Map<String, String> config(JsonNode given, String... defaults) {
        Map<String, String> config = new HashMap<>();
        for (int i = 0; i < defaults.length; i += 2) config.put(defaults[i], defaults[i + 1]);
        given.properties().forEach(e -> config.put(e.getKey(), e.getValue().asText()));
        return config;
    }

    static void settings(String name, String connector) throws Exception {
        try (var out = new PrintStream(name + "-settings.jsonl")) {
            for (var k : Record.<Connector>create(connector).config().configKeys().values()) {
                String value = k.hasDefault() ? ConfigDef.convertToString(k.defaultValue, k.type) : null;
                out.println(JSON.createObjectNode().put("name", k.name).put("type", k.type.name()).put("default", value));
            }
        }
    }

    static void forms() throws Exception {
        try (var out = new PrintStream("json.jsonl")) {
            for (JsonNode text : cases.get("json")) {
                ObjectNode row = JSON.createObjectNode().put("text", text.asText());
                try {
                    var doc = new RawBsonDocument(BsonDocument.parse(text.asText()), new BsonDocumentCodec());
                    row.put("bson", Arrays.copyOf(doc.getByteBuffer().array(), doc.getByteBuffer().limit()));
                    row.put("Relaxed", doc.toJson());
                    for (String form : List.of("DefaultJson", "ExtendedJson", "SimplifiedJson")) {
                        JsonWriterSettings s = call(create(MONGO + "source.json.formatter." + form), "getJsonWriterSettings");
                        row.put(form, doc.toJson(s));
                    }
                } catch (RuntimeException e) {
                    row.put("error", true);
                }
                out.println(row);
            }
        }
    }

    /** A string stays a string. An object is a struct if it has a schema, and otherwise a map. */
    static SchemaAndValue input(JsonNode n) throws IOException {
        return (n.has("schema") ? TYPED : PLAIN).toConnectData("t", JSON.writeValueAsBytes(n));
    }

    static SinkRecord sinkRecord(JsonNode key, JsonNode value, long offset) throws IOException {
        SchemaAndValue k = input(key), v = input(value);
        return new SinkRecord("t", 3, k.schema(), k.value(), v.schema(), v.value(), offset, 1700000000000L,
            TimestampType.CREATE_TIME);
    }

    static void sink() throws Exception {
        var processed = Class.forName(MONGO + "sink.MongoProcessedSinkRecordData").getDeclaredConstructors()[0];
        processed.setAccessible(true);
        try (var out = new PrintStream("sink.jsonl")) {
            for (JsonNode group : cases.get("sink")) for (JsonNode c : group.get("configs")) {
                ObjectNode row = JSON.createObjectNode().set("config", c);
                ArrayNode results = row.set("records", group.get("records")).withArray("results");
                for (JsonNode r : group.get("records")) {
                    try {
                        Object config = Class.forName(MONGO + "sink.MongoSinkConfig").getConstructor(Map.class)
                            .newInstance(config(c, "topics", "t", "database", "d"));
                        Object p = processed.newInstance(sinkRecord(r.get(0), r.get(1), 7), config);
                        Object model = call(p, "getWriteModel");
                        results.add(model == null ? "" : Record.<Object>call(p, "getNamespace") + " " + describe(model));
                    } catch (Exception e) {
                        results.add("error");
                    }
                }
                out.println(row);
            }
        }
    }

    static String describe(Object model) {
        Function<Object, String> text = d -> " " + ((BsonDocument) d).toJson(EXTENDED);
        if (model instanceof InsertOneModel<?> m) return "insert" + text.apply(m.getDocument());
        if (model instanceof DeleteOneModel<?> m) return "delete" + text.apply(m.getFilter());
        if (model instanceof UpdateOneModel<?> m) {
            return (m.getOptions().isUpsert() ? "upsert" : "update") + text.apply(m.getFilter()) + text.apply(m.getUpdate());
        }
        var m = (ReplaceOneModel<?>) model;
        return (m.getReplaceOptions().isUpsert() ? "upsert" : "update") + text.apply(m.getFilter())
            + text.apply(m.getReplacement());
    }

    /** Puts three records, of which the first two are equal, with errors.tolerance=all. */
    static void faults() throws Exception {
        try (var out = new PrintStream("sink-faults.jsonl"); var deaf = new java.net.ServerSocket(0, 1,
                java.net.InetAddress.getLoopbackAddress())) {
            for (String fault : List.of("repeat", "unique index", "outage")) {
                MongoDatabase db = client.getDatabase("golden");
                db.drop();
                db.getCollection("t").createIndex(new Document("n", 1), new IndexOptions().unique(!fault.equals("repeat")));
                ObjectNode row = JSON.createObjectNode().put("fault", fault);
                ArrayNode reported = row.putArray("reported");
                ErrantRecordReporter reporter = (r, e) -> { reported.add(r.kafkaOffset()); return null; };
                SinkTask task = create(MONGO + "sink.MongoSinkTask");
                task.initialize(stub(SinkTaskContext.class, Map.of("errantRecordReporter", reporter, "configs", Map.of())));
                task.start(Map.of("topics", "t", "database", "golden", "errors.tolerance", "all", "connection.uri",
                    fault.equals("outage") ? "mongodb://127.0.0.1:" + deaf.getLocalPort() + "/?serverSelectionTimeoutMS=100" : uri));
                List<SinkRecord> records = new ArrayList<>();
                for (int i = 0; i < 3; i++) records.add(sinkRecord(NullNode.instance, new TextNode("{n: " + i / 2 + "}"), i));
                task.put(records);
                if (fault.equals("repeat")) task.put(records);
                task.stop();
                out.println(row.put("documents", db.getCollection("t").countDocuments()));
            }
        }
    }

    static ObjectNode output(SourceRecord r) throws IOException {
        ObjectNode row = JSON.createObjectNode().put("topic", r.topic());
        byte[] key = TYPED.fromConnectData("t", r.keySchema(), r.key());
        byte[] value = TYPED.fromConnectData("t", r.valueSchema(), r.value());
        row.set("key", key == null ? null : JSON.readTree(key));
        row.set("value", value == null ? null : JSON.readTree(value));
        ObjectNode headers = row.putObject("headers");
        r.headers().forEach(h -> headers.put(h.key(), String.valueOf(h.value())));
        return row;
    }

    static void drain(SourceTask task, List<SourceRecord> records) throws Exception {
        for (long last = System.nanoTime(); System.nanoTime() - last < 3_000_000_000L; Thread.sleep(20)) {
            List<SourceRecord> polled = task.poll();
            if (polled != null && records.addAll(polled)) last = System.nanoTime();
        }
    }

    /** Returns the records of the first configuration. */
    static List<SourceRecord> source(String name, String taskClass, String uriSetting) throws Exception {
        List<SourceRecord> first = null;
        MongoDatabase db = client.getDatabase("golden");
        try (var out = new PrintStream(name + ".jsonl")) {
            for (JsonNode c : cases.get(name)) {
                db.drop();
                cases.get("before").forEach(command -> db.runCommand(BsonDocument.parse(command.asText())));
                var config = config(c, uriSetting, uri, "name", "c", "poll.await.time.ms", "100",
                    "mongodb.task.id", "0", "connector.class", DEBEZIUM + "MongoDbConnector");
                var offsets = stub(OffsetStorageReader.class, Map.of("offsets", Map.of()));
                SourceTask task = create(taskClass);
                task.initialize(stub(SourceTaskContext.class, Map.of("offsetStorageReader", offsets, "configs", config)));
                task.start(config);
                List<SourceRecord> records = new ArrayList<>();
                while (records.isEmpty()) drain(task, records);
                cases.get("changes").forEach(command -> db.runCommand(BsonDocument.parse(command.asText())));
                for (int copied = records.size(); records.size() == copied; ) drain(task, records);
                task.stop();
                ObjectNode row = JSON.createObjectNode().set("config", c);
                for (SourceRecord r : records) {
                    row.withArray("records").add(output(r).putPOJO("partition", r.sourcePartition())
                        .putPOJO("offset", r.sourceOffset()));
                }
                out.println(row);
                if (first == null) first = records;
            }
        }
        return first;
    }

    /** Transforms the captured events, an update without its document, and an insert of each of the documents. */
    static void unwrap(List<SourceRecord> captured) throws Exception {
        List<SourceRecord> events = new ArrayList<>(captured);
        for (SourceRecord r : captured) {
            if (r.value() instanceof Struct s && s.get("updateDescription") != null) events.add(withAfter(r, null));
        }
        cases.get("documents").forEach(text -> events.add(withAfter(captured.get(0), text.asText())));
        try (var out = new PrintStream("unwrap.jsonl"); var inputs = new PrintStream("unwrap-events.jsonl")) {
            for (SourceRecord r : events) {
                r.headers().clear();
                inputs.println(output(r));
            }
            for (JsonNode c : cases.get("unwrap")) {
                Transformation<SourceRecord> t = create(DEBEZIUM + "transforms.ExtractNewDocumentState");
                t.configure(config(c));
                ObjectNode row = JSON.createObjectNode().set("config", c);
                for (SourceRecord r : events) {
                    try {
                        r.headers().clear();
                        SourceRecord result = t.apply(r);
                        row.withArray("records").add(result == null ? null : output(result));
                    } catch (RuntimeException e) {
                        row.withArray("records").addObject().put("error", true);
                    }
                }
                out.println(row);
            }
        }
    }

    static SourceRecord withAfter(SourceRecord r, String after) {
        Struct value = new Struct(r.valueSchema());
        r.valueSchema().fields().forEach(f -> value.put(f, ((Struct) r.value()).get(f)));
        return r.newRecord(r.topic(), null, r.keySchema(), r.key(), r.valueSchema(), value.put("after", after), null);
    }
}
