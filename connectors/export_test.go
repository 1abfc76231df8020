package connectors

// OptionalMethods has every optional method that this package calls on a context.
type OptionalMethods interface {
	offsetNotifier
	metricsRegistry
	deliveryMode
	offsetStorer
	planCommitter
	planReader
	positionReader
	endReader
	closeNotifier
	intervalReader
	waker
	memoryReserver
	spillLocator
	replayIdentifier
	riskRecorder
}
