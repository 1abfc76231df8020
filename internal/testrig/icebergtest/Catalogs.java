import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.iceberg.*;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.*;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.*;
import org.apache.iceberg.deletes.*;
import org.apache.iceberg.exceptions.*;
import org.apache.iceberg.expressions.*;
import org.apache.iceberg.io.*;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.rest.*;
import org.apache.iceberg.types.*;
import org.apache.iceberg.util.*;
import org.apache.parquet.column.ParquetProperties;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.*;

/**
 * Serves Iceberg's REST catalogs, Java reader and maintenance on a loopback port. PUT /NAME creates a catalog with the
 * properties in the body, DELETE /NAME closes it, POST /NAME runs a command, and /NAME/v1 is its REST API.
 */
public class Catalogs extends HttpServlet {
    static final ObjectMapper JSON = new ObjectMapper();
    final Map<String, JdbcCatalog> catalogs = new ConcurrentHashMap<>();

    public static void main(String[] args) throws Exception {
        var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
        new ServletContextHandler(server, "/").addServlet(new ServletHolder(new Catalogs()), "/*");
        server.start();
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response)
            throws IOException, ServletException {
        request.setCharacterEncoding("UTF-8");
        String[] path = request.getRequestURI().split("/", 3);
        JdbcCatalog catalog = catalogs.get(path[1]);
        if (path.length == 3) {
            new RESTCatalogServlet(new RESTCatalogAdapter(catalog)).service(new HttpServletRequestWrapper(request) {
                @Override
                public String getRequestURI() {
                    return "/" + path[2];
                }
            }, response);
            return;
        }
        JsonNode body = JSON.readTree(request.getInputStream());
        try {
            switch (request.getMethod()) {
                case "PUT" -> catalogs.put(path[1], open(body));
                case "DELETE" -> catalogs.remove(path[1]).close();
                case "POST" -> {
                    Object result = run(catalog.loadTable(TableIdentifier.parse(body.get("table").asText())), body);
                    JSON.writeValue(response.getOutputStream(), result);
                }
            }
        } catch (RuntimeException e) {
            response.setStatus(e instanceof NoSuchTableException ? 404 : 500);
            e.printStackTrace(response.getWriter());
        }
    }

    static JdbcCatalog open(JsonNode settings) {
        var properties = new HashMap<String, String>();
        settings.properties().forEach(e -> properties.put(e.getKey(), e.getValue().asText()));
        properties.putAll(Map.of("uri", "jdbc:sqlite::memory:", "clients", "1", "jdbc.schema-version", "V1",
            "jdbc.strict-mode", "true"));
        var catalog = new JdbcCatalog();
        catalog.initialize("test", properties);
        return catalog;
    }

    static Object run(Table table, JsonNode command) throws IOException {
        String first = command.at("/args/0").asText(), second = command.at("/args/1").asText();
        switch (command.get("op").asText()) {
            case "rows" -> {
                if (table.snapshot(first) == null) return List.of();
                var scan = IcebergGenerics.read(table);
                if (!first.equals("main")) scan = scan.useSnapshot(table.snapshot(first).snapshotId());
                return all(scan.build()).stream().map(row -> plain(row.struct(), row)).toList();
            }
            case "filters" -> {
                return checkFilters(table);
            }
            case "files" -> {
                var tasks = all(table.newScan().planFiles());
                return List.of(tasks.size(), tasks.stream().flatMap(task -> task.deletes().stream())
                    .map(file -> file.location() + "#" + file.contentOffset()).distinct().count());
            }
            case "compact" -> {
                return compact(table);
            }
            case "expire" -> table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).retainLast(1).commit();
            case "rollback" -> table.manageSnapshots().rollbackTo(Long.parseLong(first)).commit();
            case "add" -> table.updateSchema().addColumn(first, Types.fromPrimitiveString(second)).commit();
            case "rename" -> table.updateSchema().renameColumn(first, second).commit();
            case "drop" -> table.updateSchema().deleteColumn(first).commit();
            case "touch" -> table.newAppend().toBranch(first).commit();
            case "set" -> table.updateProperties().set(first, second).commit();
            case "delete" -> delete(table, first.equals("equality"), List.of(JSON.readValue(second, Long[].class)));
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
        return null;
    }

    static <T> List<T> all(CloseableIterable<T> items) throws IOException {
        try (items) {
            var list = new ArrayList<T>();
            items.forEach(list::add);
            return list;
        }
    }

    /** Returns a value in the form that the Go type Row describes. */
    static Object plain(Type type, Object value) {
        boolean nanos = type.typeId() == Type.TypeID.TIMESTAMP_NANO;
        if (value instanceof Record v) {
            var out = new HashMap<String, Object>();
            v.struct().fields().forEach(f -> out.put(f.name(), plain(f.type(), v.getField(f.name()))));
            return out;
        }
        if (value instanceof List<?> v) return v.stream().map(e -> plain(type.asListType().elementType(), e)).toList();
        if (value instanceof Map<?, ?> v) {
            return v.entrySet().stream().map(e -> Arrays.asList(plain(type.asMapType().keyType(), e.getKey()),
                plain(type.asMapType().valueType(), e.getValue()))).toList();
        }
        if (value instanceof Float v) return v.doubleValue();
        if (value instanceof BigDecimal v) return v.toPlainString();
        if (value instanceof ByteBuffer v) return plain(type, ByteBuffers.toByteArray(v));
        if (value instanceof byte[] v) return HexFormat.of().formatHex(v);
        if (value instanceof LocalDate v) return v.toEpochDay();
        if (value instanceof LocalTime v) return v.toNanoOfDay() / 1000;
        if (value instanceof LocalDateTime v) return plain(type, v.atOffset(ZoneOffset.UTC));
        if (value instanceof OffsetDateTime v) {
            return nanos ? DateTimeUtil.nanosFromTimestamptz(v) : v.toEpochSecond() * 1_000_000 + v.getNano() / 1000;
        }
        return value;
    }

    /** Returns a message for each filter whose scan differs from the filtered full scan. */
    static List<String> checkFilters(Table table) throws IOException {
        var type = table.schema().asStruct();
        var rows = all(IcebergGenerics.read(table).build()).stream()
            .<StructLike>map(row -> new InternalRecordWrapper(type).wrap(row)).toList();
        var wrong = new ArrayList<String>();
        for (var field : type.fields()) {
            if (!field.type().isPrimitiveType()) continue;
            for (Expression filter : filters(field, table.schema().accessorForField(field.fieldId()), rows)) {
                long want = rows.stream().filter(new Evaluator(type, filter)::eval).count();
                int got = all(IcebergGenerics.read(table).where(filter).build()).size();
                if (got != want) wrong.add(filter + " finds " + got + " rows, want " + want);
            }
        }
        return wrong;
    }

    static List<Expression> filters(Types.NestedField field, Accessor<StructLike> column, List<StructLike> rows) {
        String name = field.name();
        Type.TypeID id = field.type().typeId();
        Expression ordered = Expressions.notNull(name);
        var filters = new ArrayList<Expression>(List.of(Expressions.isNull(name)));
        if (id == Type.TypeID.FLOAT || id == Type.TypeID.DOUBLE) {
            filters.add(Expressions.isNaN(name));
            ordered = Expressions.and(ordered, Expressions.notNaN(name));
        }
        var values = rows.stream().map(column::get).filter(v -> v != null && !NaNUtil.isNaN(v))
            .sorted(Comparators.forType(field.type().asPrimitiveType())).toList();
        // A long literal means microseconds, and the reader cannot compare a UUID with a Parquet dictionary.
        if (values.isEmpty() || id == Type.TypeID.TIMESTAMP_NANO || id == Type.TypeID.UUID) return filters;
        filters.add(Expressions.and(ordered, Expressions.lessThanOrEqual(name, values.get(0))));
        filters.add(Expressions.and(ordered, Expressions.equal(name, values.get(values.size() / 2))));
        filters.add(Expressions.and(ordered, Expressions.greaterThanOrEqual(name, values.get(values.size() - 1))));
        return filters;
    }

    /** Rewrites each partition as one file, and reports whether the commit succeeded. */
    static boolean compact(Table table) throws IOException {
        var tasks = all(table.newScan().planFiles());
        if (tasks.isEmpty()) return false;
        RewriteFiles rewrite = table.newRewrite().validateFromSnapshot(table.currentSnapshot().snapshotId());
        tasks.forEach(task -> rewrite.deleteFile(task.file()));
        var partitions = new HashMap<PartitionKey, List<Record>>();
        var key = new PartitionKey(table.spec(), table.schema());
        var wrapper = new InternalRecordWrapper(table.schema().asStruct());
        for (Record row : all(IcebergGenerics.read(table).build())) {
            key.partition(wrapper.wrap(row));
            partitions.computeIfAbsent(key.copy(), k -> new ArrayList<>()).add(row);
        }
        for (var partition : partitions.entrySet()) {
            rewrite.addFile(write(table, partition.getKey(), partition.getValue()));
        }
        try {
            rewrite.commit();
            return true;
        } catch (ValidationException | CommitFailedException e) {
            return false;
        }
    }

    static DataFile write(Table table, PartitionKey partition, List<Record> rows) throws IOException {
        String path = table.location() + "/data/java-" + UUID.randomUUID() + ".parquet";
        FileAppender<Record> file = Parquet.write(table.io().newOutputFile(path)).forTable(table)
            .createWriterFunc(type -> GenericParquetWriter.create(table.schema(), type))
            .writerVersion(ParquetProperties.WriterVersion.PARQUET_2_0).build();
        Collections.reverse(rows); // so that no position stays valid by chance
        try (file) {
            file.addAll(rows);
        }
        return DataFiles.builder(table.spec()).withPath(path).withPartition(partition).withMetrics(file.metrics())
            .withFileSizeInBytes(file.length()).build();
    }

    /** Deletes rows by the column "id", with one delete file for each partition. */
    static void delete(Table table, boolean equality, List<Long> ids) throws IOException {
        StructLikeMap<Set<String>> partitions = StructLikeMap.create(table.spec().partitionType());
        for (var task : all(table.newScan().planFiles())) {
            partitions.computeIfAbsent(task.partition(), k -> new TreeSet<>()).add(task.file().location());
        }
        RowDelta delta = table.newRowDelta();
        for (var partition : partitions.entrySet()) {
            String path = table.location() + "/data/java-" + UUID.randomUUID() + ".parquet";
            var file = Parquet.writeDeletes(table.io().newOutputFile(path)).withSpec(table.spec())
                .withPartition(partition.getKey());
            delta.addDeletes(equality ? equalities(table, file, ids)
                : positions(table, file, ids, partition.getValue()));
        }
        delta.commit();
    }

    static DeleteFile equalities(Table table, Parquet.DeleteWriteBuilder file, List<Long> ids) throws IOException {
        Schema key = table.schema().select("id");
        EqualityDeleteWriter<Record> writer = file.rowSchema(key).equalityFieldIds(key.findField("id").fieldId())
            .createWriterFunc(type -> GenericParquetWriter.create(key, type)).buildEqualityWriter();
        try (writer) {
            ids.forEach(id -> writer.write(GenericRecord.create(key).copy("id", id)));
        }
        return writer.toDeleteFile();
    }

    static DeleteFile positions(Table table, Parquet.DeleteWriteBuilder file, List<Long> ids, Set<String> paths)
            throws IOException {
        Schema key = table.schema().select("id");
        PositionDeleteWriter<Record> writer = file.buildPositionWriter();
        try (writer) {
            for (String path : paths) {
                List<Record> rows = all(Parquet.read(table.io().newInputFile(path)).project(key)
                    .createReaderFunc(type -> GenericParquetReaders.buildReader(key, type)).build());
                for (int i = 0; i < rows.size(); i++) {
                    if (ids.contains(rows.get(i).get(0))) writer.write(PositionDelete.<Record>create().set(path, i));
                }
            }
        }
        return writer.toDeleteFile();
    }
}
