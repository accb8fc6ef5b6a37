// Field paths and causes in the words of Kubernetes, which operators' tests compare. Private to
// this folder.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::structural {

namespace json = boost::json;

// A path whose text is built only for errors. It refers to its parent and its name.
class Path {
 public:
  Path() = default;  // the root
  Path child(std::string_view name) const { return {this, name, kChild}; }
  Path key(std::string_view name) const { return {this, name, kKey}; }
  Path index(size_t i) const { return {this, {}, i}; }

  // "spec.ports[0].labels[app]"; "" for the root. Very long paths are cut.
  std::string text() const;
  // The same, but "<nil>" for the root.
  std::string field() const;

 private:
  static constexpr size_t kChild = SIZE_MAX, kKey = SIZE_MAX - 1;
  Path(const Path* parent, std::string_view name, size_t index)
      : parent_(parent), name_(name), index_(index) {}

  const Path* parent_ = nullptr;
  std::string_view name_;
  size_t index_ = kChild;
};

// Returns the start of a value's JSON.
std::string shown(const json::value& value);
std::string number_text(double number);

// Collects causes. Only the first 1000 are kept, but all are counted.
class Report {
 public:
  void required(const Path& path, std::string_view detail = "");
  void invalid(const Path& path, const json::value& value, std::string_view detail);
  void invalid_without_value(const Path& path, std::string_view detail);
  void wrong_type(const Path& path, const json::value& value, std::string_view detail);
  void unsupported(const Path& path, const json::value& value, const json::array& allowed);
  void forbidden(const Path& path, std::string_view detail);
  // `value` may be null.
  void duplicate(const Path& path, const json::value* value);
  void too_long(const Path& path, int64_t max);
  void too_many(const Path& path, size_t count, int64_t max);

  size_t count() const { return count_; }
  // Drops the causes that were added since count() returned `count`.
  void drop_since(size_t count);
  void append(Report other);
  const std::vector<Cause>& causes() const { return causes_; }

 private:
  // Counts a cause, and returns whether there is room for it.
  bool admit();
  void add(const Path& path, const char* reason, std::string message, std::string_view detail);

  std::vector<Cause> causes_;
  size_t count_ = 0;
};

}  // namespace kubus::structural
