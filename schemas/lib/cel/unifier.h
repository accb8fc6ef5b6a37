// Infers type parameters, for the checker. Internal to this library.
#pragma once

#include <array>
#include <span>
#include <utility>
#include <vector>

#include "schemas/lib/cel/type.h"

namespace kubus::cel {

// Compares kinds, names and parameters.
bool same_type(const Type& a, const Type& b);
// Returns `a` if it is as general as `b` or more, and else `b`.
const TypePtr& most_general(const TypePtr& a, const TypePtr& b);

// Types can grow exponentially with an expression, so the steps are limited. Once they are used
// up, results are meaningless.
class Unifier {
 public:
  // The variables that stand for A, B and C in one use of an overload.
  using Instance = std::array<TypePtr, 3>;

  void allow_steps(size_t steps) { steps_left_ += steps; }
  bool exhausted() const { return exhausted_; }

  TypePtr new_variable();
  TypePtr instantiate(const TypePtr& type, Instance* instance);
  // Returns whether each type fits its counterpart, and binds variables only if all do.
  bool unify(std::span<const TypePtr> a, std::span<const TypePtr> b);
  bool unify(const TypePtr& a, const TypePtr& b) { return unify({&a, 1}, {&b, 1}); }
  // Replaces bound variables, and with `finally` the others by dyn.
  TypePtr resolve(const TypePtr& type, bool finally = false, int depth = 0);

 private:
  bool step(int depth);
  bool fits(const TypePtr& a, const TypePtr& b, int depth);
  bool bind(const Type& variable, const TypePtr& type, int depth);
  bool occurs(const Type& variable, const TypePtr& type, int depth);

  std::vector<TypePtr> bound_;  // by the number of the variable, which is its `max_size`
  std::vector<std::pair<size_t, TypePtr>> undo_;
  size_t steps_left_ = 0;
  bool exhausted_ = false;
};

}  // namespace kubus::cel
