package plugins

const mongoPackage = "com.mongodb.kafka.connect."

func mongoURIField(name string) field {
	return required(name, "The connection string, such as mongodb://host:27017, or a reference to a config provider.")
}

func mongoSinkForm() form {
	return form{keywords: "mongodb atlas database documents", keepsNulls: true,
		values: settings{"replace.null.with.default": "false"},
		fields: []field{topicsField(), mongoURIField("connection.uri"),
			required("database", "The database to write to."),
			optional("collection", "The collection. Empty: the name of the topic."),
			optional("change.data.capture.handler", "For a topic of change events, the class that applies them."),
			optional("document.id.strategy", "The class that gives an _id to a value without one."),
			optional("writemodel.strategy", "The class that chooses between insert, replace and update."),
			optional("delete.on.null.values", "Whether a tombstone deletes its document. It needs an id from the key."),
			tasksField()}}
}

func mongoSourceForm() form {
	const text = "org.apache.kafka.connect.storage.StringConverter"
	return form{keywords: "mongodb atlas cdc change stream database",
		values: settings{"startup.mode": "copy_existing", "publish.full.document.only.tombstone.on.delete": "true",
			"key.converter": text, "value.converter": text, "change.stream.full.document": "updateLookup"},
		fields: []field{mongoURIField("connection.uri"),
			optional("database", "The database to watch. Empty: all."),
			optional("collection", "The collection to watch. Empty: all."),
			optional("topic.prefix", "The start of each topic's name. The database and the collection follow."),
			optional("startup.mode",
				"copy_existing reads the existing documents first; latest sends only later changes."),
			optional("publish.full.document.only", "Whether values are documents instead of change events."),
			optional("pipeline", "A JSON array of stages that filter or change the events.")}}
}

func mongoCaptureForm() form {
	return form{keywords: "mongodb atlas cdc change data capture database",
		fields: []field{mongoURIField("mongodb.connection.string"),
			optional("mongodb.user", "A user who may read the collections."), passwordField("mongodb.password"),
			optional("collection.include.list", "Patterns of database.collection, separated by commas. Empty: all."),
			required("topic.prefix", "The start of each topic's name. The database and the collection follow."),
			optional("capture.mode", "Whether events have the whole document, and its earlier state."),
			optional("snapshot.mode", "initial reads the existing documents first; no_data sends only later changes.")}}
}
