package share

import "container/heap"

// A priorityQueue is a heap from which any item can be removed.
type priorityQueue[T queued] struct {
	items  []T
	before func(a, b T) bool
}

// A queued item stores its own position in the queue.
type queued interface{ position() *int }

func (q *priorityQueue[T]) add(item T)    { heap.Push(q, item) }
func (q *priorityQueue[T]) remove(item T) { heap.Remove(q, *item.position()) }

// first returns the first item of a queue that is not empty.
func (q *priorityQueue[T]) first() T { return q.items[0] }

// Len implements heap.Interface.
func (q *priorityQueue[T]) Len() int { return len(q.items) }

// Less implements heap.Interface.
func (q *priorityQueue[T]) Less(i, j int) bool { return q.before(q.items[i], q.items[j]) }

// Swap implements heap.Interface.
func (q *priorityQueue[T]) Swap(i, j int) {
	q.items[i], q.items[j] = q.items[j], q.items[i]
	*q.items[i].position(), *q.items[j].position() = i, j
}

// Push implements heap.Interface.
func (q *priorityQueue[T]) Push(x any) {
	item := x.(T)
	*item.position() = len(q.items)
	q.items = append(q.items, item)
}

// Pop implements heap.Interface.
func (q *priorityQueue[T]) Pop() any {
	last := len(q.items) - 1
	item := q.items[last]
	clear(q.items[last:])
	q.items = q.items[:last]
	return item
}
