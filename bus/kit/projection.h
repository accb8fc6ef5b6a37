// Copies the fields of objects that a cache needs, for InformerOptions::trim. The copy is an object
// of the same kind, in which the other fields are absent.
#pragma once

#include <initializer_list>
#include <memory>
#include <string_view>

#include "schemas/lib/object.h"

namespace kubus::kit {

// For one thread.
class Projection {
 public:
  // A path names fields of a built-in kind, and passes through lists: "spec.containers.name". One
  // that the kind doesn't have ends the program.
  using Paths = std::initializer_list<std::string_view>;
  static Projection only(const schema::KindInfo& kind, Paths paths);
  static Projection without(const schema::KindInfo& kind, Paths paths);

  Object operator()(const Object& object) const;

 private:
  struct Impl;
  explicit Projection(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::kit
