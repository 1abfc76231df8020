package probe

import (
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// Names of the source's settings for transaction.boundary=connector.
const (
	transactionSizeKey = "transaction.size"
	abortEveryKey      = "transaction.abort.every"
)

func transactionKeys() []configdef.Key {
	return []configdef.Key{
		{Name: transactionSizeKey, Type: configdef.Long, Default: 0, Importance: configdef.Low, Validator: configdef.AtLeast(0),
			Doc: "With transaction.boundary=connector, the number of records per transaction; 0 means one " +
				"transaction per poll."},
		{Name: abortEveryKey, Type: configdef.Long, Default: 0, Importance: configdef.Low, Validator: configdef.AtLeast(0),
			Doc: "With transaction.size, every nth transaction is aborted; 0 is none."},
	}
}

// transactions ends those of a source task. The numbers of the events decide, so a task that
// starts again ends them at the same places.
type transactions struct {
	context          connectors.TransactionContext // nil: the worker ends them
	size, abortEvery int64
}

// end asks for the ends within a batch of n events that begins with number first. The last event
// before the limit ends a transaction too.
func (x transactions) end(first int64, n int, limit int64) {
	if x.context == nil {
		return
	}
	if x.size == 0 {
		x.context.Commit()
		return
	}
	for i := range n {
		switch seq := first + int64(i); {
		case (seq+1)%x.size != 0 && seq+1 != limit:
		case x.abortEvery > 0 && (seq/x.size+1)%x.abortEvery == 0:
			x.context.AbortAfter(i)
		default:
			x.context.CommitAfter(i)
		}
	}
}
