// Package lru has a map that knows which entry was not used for the longest time, and what its entries cost together.
package lru

import (
	"container/list"
	"iter"
)

// A Map evicts nothing by itself: its owner calls Trim or DeleteOldest. The zero value is empty. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	entries map[K]*list.Element
	order   list.List // of *entry[K, V], latest use first
	cost    int64
}

type entry[K comparable, V any] struct {
	key   K
	value V
	cost  int64
}

// Len returns the number of entries.
func (m *Map[K, V]) Len() int { return len(m.entries) }

// Cost returns the cost of all entries.
func (m *Map[K, V]) Cost() int64 { return m.cost }

// Get returns the value for a key, and counts as a use.
func (m *Map[K, V]) Get(k K) (v V, ok bool) {
	if el := m.entries[k]; el != nil {
		m.order.MoveToFront(el)
		return el.Value.(*entry[K, V]).value, true
	}
	return v, false
}

// Peek is Get, but does not count as a use.
func (m *Map[K, V]) Peek(k K) (v V, ok bool) {
	if el := m.entries[k]; el != nil {
		return el.Value.(*entry[K, V]).value, true
	}
	return v, false
}

// Put adds or replaces the value for a key, and counts as a use.
func (m *Map[K, V]) Put(k K, v V, cost int64) {
	m.Delete(k)
	if m.entries == nil {
		m.entries = map[K]*list.Element{}
	}
	m.entries[k] = m.order.PushFront(&entry[K, V]{k, v, cost})
	m.cost += cost
}

// Delete removes the entry for a key, and returns its value.
func (m *Map[K, V]) Delete(k K) (v V, ok bool) { return m.remove(m.entries[k]) }

// Oldest returns the value that was not used for the longest time. It does not count as a use.
func (m *Map[K, V]) Oldest() (v V, ok bool) {
	if el := m.order.Back(); el != nil {
		return el.Value.(*entry[K, V]).value, true
	}
	return v, false
}

// DeleteOldest removes the entry that was not used for the longest time, and returns its value.
func (m *Map[K, V]) DeleteOldest() (v V, ok bool) { return m.remove(m.order.Back()) }

// Trim deletes the oldest entries until the others cost at most limit, and returns their values.
func (m *Map[K, V]) Trim(limit int64) (deleted []V) {
	for m.cost > limit && m.Len() > 0 {
		v, _ := m.DeleteOldest()
		deleted = append(deleted, v)
	}
	return deleted
}

// Values yields the values, the oldest first. The caller must not change the map meanwhile.
func (m *Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		for el := m.order.Back(); el != nil; el = el.Prev() {
			if !yield(el.Value.(*entry[K, V]).value) {
				return
			}
		}
	}
}

func (m *Map[K, V]) remove(el *list.Element) (v V, ok bool) {
	if el == nil {
		return v, false
	}
	e := m.order.Remove(el).(*entry[K, V])
	delete(m.entries, e.key)
	m.cost -= e.cost
	return e.value, true
}
