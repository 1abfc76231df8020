package plugins

func icebergForm() form {
	const catalog, tables = "iceberg.catalog.", "iceberg.tables."
	return form{keywords: "iceberg lakehouse data lake parquet upsert", keepsNulls: true,
		values: settings{catalog + "type": "rest", tables + "auto-create-enabled": "true",
			tables + "evolve-schema-enabled": "true", tables + "replace-null-with-default": "false",
			"iceberg.control.commit.interval-ms": "60000"},
		fields: []field{topicsField(),
			required("iceberg.tables", "The table to write, as namespace.table."),
			required(catalog+"uri", "The URL of the REST catalog."),
			optional(catalog+"warehouse", "The warehouse, if the catalog has several."),
			optional(catalog+"credential", "OAuth2 client credentials as id:secret, or a reference to a config provider."),
			optional(catalog+"client.region", "The region of the tables' bucket."),
			optional(catalog+"s3.endpoint", "The URL of a store other than AWS."),
			optional(catalog+"s3.path-style-access", "Whether the bucket goes into the URL's path, as most such stores need."),
			optional(catalog+"s3.access-key-id", "Empty: the catalog's or the worker's AWS credentials."),
			optional(catalog+"s3.secret-access-key", "The key's secret, or a reference to a config provider."),
			optional(tables+"upsert-mode-enabled", "Whether to keep one row for each key, and to apply change events."),
			optional(tables+"default-partition-by", "The partitioning of a new table, such as day(created)."),
			optional("iceberg.control.commit.interval-ms", "How often new rows become visible.")}}
}
