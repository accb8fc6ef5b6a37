// Fields of FlatBuffers tables that may be absent.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kubus {

// Reads a field of a table that may be absent: get(pod.status(), &PodStatus::phase).
template <class T, class Value>
Value get(const T* table, Value (T::*field)() const) {
  return table != nullptr ? (table->*field)() : Value();
}

// The elements of a FlatBuffers vector; none if the field is absent.
template <class List>
class Elements {
 public:
  explicit Elements(const List* list) : list_(list) {}
  auto begin() const { return list_ ? list_->begin() : typename List::const_iterator(); }
  auto end() const { return list_ ? list_->end() : typename List::const_iterator(); }
  size_t size() const { return list_ ? list_->size() : 0; }
  bool empty() const { return size() == 0; }
  auto operator[](size_t i) const { return list_->Get(static_cast<uint32_t>(i)); }

 private:
  const List* list_;
};

}  // namespace kubus
