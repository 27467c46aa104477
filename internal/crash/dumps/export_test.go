package dumps

// QueriesOf returns the keys in a line of a log.
var QueriesOf = queriesOf
