#include "schemas/lib/cel/unifier.h"

namespace kubus::cel {
namespace {

bool is_variable(const Type& type) {
  return type.kind == Kind::kParameter;
}

bool is_nullable(const Type& type) {
  return type.kind == Kind::kNull || type.kind == Kind::kObject || type.kind == Kind::kOpaque ||
         type.kind == Kind::kOptional || type.kind == Kind::kDuration ||
         type.kind == Kind::kTimestamp;
}

bool is_as_general(const Type& a, const Type& b) {
  if (a.kind == Kind::kDyn || is_variable(a)) return true;
  if (a.kind != b.kind) return false;
  if (a.kind == Kind::kType) return true;
  if (!a.element) return same_type(a, b);
  return is_as_general(*a.element, *b.element) && (!a.key || is_as_general(*a.key, *b.key));
}

TypePtr with_parameters(const TypePtr& type, TypePtr key, TypePtr element) {
  if (key == type->key && element == type->element) return type;
  return std::make_shared<const Type>(
      Type{.kind = type->kind, .key = std::move(key), .element = std::move(element)});
}

}  // namespace

bool same_type(const Type& a, const Type& b) {
  if (&a == &b) return true;
  if (a.kind != b.kind) return false;
  if (is_variable(a)) return a.max_size == b.max_size;
  if (a.kind == Kind::kObject || a.kind == Kind::kOpaque) return a.name == b.name;
  return !a.element || (same_type(*a.element, *b.element) && (!a.key || same_type(*a.key, *b.key)));
}

const TypePtr& most_general(const TypePtr& a, const TypePtr& b) {
  return is_as_general(*a, *b) ? a : b;
}

bool Unifier::step(int depth) {
  constexpr int kMaxTypeDepth = 300;
  if (steps_left_ == 0 || depth > kMaxTypeDepth) exhausted_ = true;
  if (!exhausted_) --steps_left_;
  return !exhausted_;
}

TypePtr Unifier::new_variable() {
  bound_.emplace_back();
  return std::make_shared<const Type>(
      Type{.kind = Kind::kParameter, .name = "_var", .max_size = bound_.size() - 1});
}

TypePtr Unifier::instantiate(const TypePtr& type, Instance* instance) {
  if (!type) return nullptr;
  if (!is_variable(*type))
    return with_parameters(type, instantiate(type->key, instance),
                           instantiate(type->element, instance));
  TypePtr& variable = instance->at(static_cast<size_t>(type->name[0] - 'A'));
  if (!variable) variable = new_variable();
  return variable;
}

bool Unifier::unify(std::span<const TypePtr> a, std::span<const TypePtr> b) {
  undo_.clear();
  bool all = a.size() == b.size();
  for (size_t i = 0; all && i < a.size(); ++i) all = fits(a[i], b[i], 0);
  for (; !all && !undo_.empty(); undo_.pop_back()) bound_[undo_.back().first] = undo_.back().second;
  return all;
}

bool Unifier::fits(const TypePtr& a, const TypePtr& b, int depth) {
  if (!step(depth)) return false;
  if (is_variable(*b)) {
    if (bind(*b, a, depth)) return true;
    if (bound_[*b->max_size]) return false;
  }
  if (is_variable(*a)) return bind(*a, b, depth);
  for (Kind kind : {a->kind, b->kind}) {
    if (kind == Kind::kDyn || kind == Kind::kError) return true;
  }
  if (a->kind == Kind::kNull || b->kind == Kind::kNull) return is_nullable(*a) && is_nullable(*b);
  if (a->kind != b->kind) return false;
  if (a->kind == Kind::kType) return true;
  if (!a->element) return same_type(*a, *b);
  return (!a->key || fits(a->key, b->key, depth + 1)) && fits(a->element, b->element, depth + 1);
}

bool Unifier::bind(const Type& variable, const TypePtr& type, int depth) {
  if (same_type(variable, *type)) return true;
  size_t number = *variable.max_size;
  TypePtr before = bound_[number];
  if (before && !fits(type, before, depth + 1)) return false;
  TypePtr after = before ? most_general(type, before) : type;
  if (occurs(variable, after, depth)) return before != nullptr;
  undo_.emplace_back(number, bound_[number]);
  bound_[number] = std::move(after);
  return true;
}

bool Unifier::occurs(const Type& variable, const TypePtr& type, int depth) {
  if (!type) return false;
  if (!step(depth) || same_type(variable, *type)) return true;
  if (is_variable(*type)) return occurs(variable, bound_[*type->max_size], depth + 1);
  return occurs(variable, type->key, depth + 1) || occurs(variable, type->element, depth + 1);
}

TypePtr Unifier::resolve(const TypePtr& type, bool finally, int depth) {
  if (!type) return nullptr;
  if (!step(depth)) return simple_type(Kind::kError);
  if (!is_variable(*type)) {
    return with_parameters(type, resolve(type->key, finally, depth + 1),
                           resolve(type->element, finally, depth + 1));
  }
  if (const TypePtr& bound = bound_[*type->max_size]) return resolve(bound, finally, depth + 1);
  return finally ? simple_type(Kind::kDyn) : type;
}

}  // namespace kubus::cel
