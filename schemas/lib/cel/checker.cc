// Resolves names and overloads, and infers types.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/cel/functions.h"
#include "schemas/lib/cel/tree.h"
#include "schemas/lib/cel/unifier.h"

namespace kubus::cel {
namespace {

constexpr size_t kMaxIssues = 20;
constexpr size_t kStepsPerNode = 500;

const TypePtr& dyn_type() {
  return simple_type(Kind::kDyn);
}

bool is_unknown(const Type& type) {
  return type.kind == Kind::kDyn || type.kind == Kind::kError || type.kind == Kind::kParameter;
}

// Returns the type that a name such as `int` denotes, or null.
TypePtr denoted_type(std::string_view name) {
  constexpr std::pair<std::string_view, Kind> kSimple[] = {
      {"null_type", Kind::kNull},
      {"bool", Kind::kBool},
      {"int", Kind::kInt},
      {"uint", Kind::kUint},
      {"double", Kind::kDouble},
      {"string", Kind::kString},
      {"bytes", Kind::kBytes},
      {"type", Kind::kType},
      {"google.protobuf.Duration", Kind::kDuration},
      {"google.protobuf.Timestamp", Kind::kTimestamp}};
  for (auto [known, kind] : kSimple) {
    if (name == known) return kind == Kind::kType ? dyn_type() : simple_type(kind);
  }
  if (name == "list") return list_type(dyn_type());
  if (name == "map") return map_type(dyn_type(), dyn_type());
  if (name == "optional_type") return optional_type(dyn_type());
  if (name == "net.IP" || name == "net.CIDR") return opaque_type(std::string(name));
  return nullptr;
}

// Returns the type that mutations create by that name, or null.
TypePtr constructed_type(const std::string& name) {
  const TypePtr& text = simple_type(Kind::kString);
  if (name == "JSONPatch")
    return object_type(name, {{"op", text}, {"path", text}, {"from", text}, {"value", dyn_type()}});
  if (name != "Object" && !name.starts_with("Object.")) return nullptr;
  return std::make_shared<const Type>(Type{.kind = Kind::kObject, .name = name, .open = true});
}

class Checker {
 public:
  Checker(const Environment& environment, Issues* issues)
      : environment_(environment), issues_(*issues) {}

  std::set<std::string, std::less<>> run(Node* root) {
    visit(root);
    finish(root);
    if (types_.exhausted()) issues_.assign(1, {0, "the types of the expression are too complex"});
    return std::move(used_);
  }

 private:
  struct Local {
    std::string_view name;
    TypePtr type;
  };

  TypePtr report(const Node& node, std::string message) {
    if (environment_.check_types && issues_.size() < kMaxIssues)
      issues_.push_back({node.offset, std::move(message)});
    return simple_type(Kind::kError);
  }

  TypePtr undeclared(const Node& node) {
    return report(node, fmt::format("undeclared reference to '{}' (in container '')", node.name));
  }

  std::string name_of(const TypePtr& type) { return type_name(*types_.resolve(type, true)); }

  void expect(const Node& node, const TypePtr& type) {
    if (types_.unify(type, node.type)) return;
    report(node,
           fmt::format("expected type '{}' but found '{}'", name_of(type), name_of(node.type)));
  }

  void finish(Node* node) {
    node->type = types_.resolve(node->type, true);
    for (Node& child : node->children) finish(&child);
  }

  void visit(Node* node) {
    types_.allow_steps(kStepsPerNode);
    node->type = types_.resolve(type_of(node));
  }

  TypePtr type_of(Node* node) {
    switch (node->form) {
      case Form::kLiteral:
        return simple_type(node->constant.kind());
      case Form::kName:
        return name(node);
      case Form::kSelect:
      case Form::kMaybeSelect:
      case Form::kHas:
        return select(node);
      case Form::kList:
        return list_type(joined(node, 0, 1));
      case Form::kMap: {
        TypePtr key = joined(node, 0, 2);
        return map_type(std::move(key), joined(node, 1, 2));
      }
      case Form::kObject:
        return object(node);
      case Form::kLoop:
        return loop(node);
      case Form::kAnd:
      case Form::kOr:
        for (Node& term : node->children) {
          visit(&term);
          expect(term, simple_type(Kind::kBool));
        }
        return simple_type(Kind::kBool);
      default:
        return call(node);
    }
  }

  int slot_of(std::string_view name) const {
    int slot = static_cast<int>(locals_.size()) - 1;
    while (slot >= 0 && locals_[static_cast<size_t>(slot)].name != name) --slot;
    return slot;
  }

  // Turns the node into the variable or type of that name. Returns null if there is none.
  TypePtr global(Node* node, const std::string& name) {
    TypePtr type;
    if (auto found = environment_.variables.find(name); found != environment_.variables.end()) {
      node->form = Form::kName;
      type = found->second;
      used_.insert(name);
    } else if (TypePtr denoted = denoted_type(name)) {
      node->form = Form::kLiteral;
      node->constant = Value::of_type(name);
      type = std::make_shared<const Type>(Type{.kind = Kind::kType, .element = std::move(denoted)});
    } else {
      return nullptr;
    }
    node->name = name;
    node->children.clear();
    return type;
  }

  TypePtr name(Node* node) {
    node->slot = static_cast<int16_t>(slot_of(node->name));
    if (node->slot >= 0) return locals_[static_cast<size_t>(node->slot)].type;
    TypePtr type = global(node, node->name);
    return type ? type : undeclared(*node);
  }

  TypePtr select(Node* node) {
    if (std::string path = qualified_name(*node);
        !path.empty() && slot_of(std::string_view(path).substr(0, path.find('.'))) < 0) {
      if (TypePtr type = global(node, path)) return type;
    }
    visit(&node->children[0]);
    TypePtr operand = node->children[0].type, result = dyn_type();
    bool optional = operand->kind == Kind::kOptional;
    if (optional) operand = operand->element;
    if (operand->kind == Kind::kMap) {
      result = operand->element;
    } else if (operand->kind == Kind::kObject) {
      result = field_type(*node, *operand, node->name);
    } else if (is_unknown(*operand)) {
      types_.unify(dyn_type(), operand);
    } else {
      report(*node, fmt::format("type '{}' does not support field selection", name_of(operand)));
    }
    if (node->form == Form::kHas) return simple_type(Kind::kBool);
    return optional || node->form == Form::kMaybeSelect ? optional_type(result) : result;
  }

  TypePtr field_type(const Node& node, const Type& object, std::string_view name) {
    if (const Field* field = find_field(object, name)) return field->type;
    return object.open ? dyn_type() : report(node, fmt::format("undefined field '{}'", name));
  }

  // Returns the type that an element or value contributes to its literal.
  TypePtr entry(Node* node) {
    visit(node);
    if (!node->optional || is_unknown(*node->type)) return node->type;
    if (node->type->kind == Kind::kOptional) return node->type->element;
    expect(*node, optional_type(node->type));
    return node->type;
  }

  TypePtr joined(Node* node, size_t first, size_t stride) {
    TypePtr all;
    for (size_t i = first; i < node->children.size(); i += stride) {
      TypePtr type = entry(&node->children[i]);
      all = !all ? type : types_.unify(all, type) ? most_general(all, type) : dyn_type();
    }
    return all ? all : types_.new_variable();
  }

  TypePtr object(Node* node) {
    TypePtr type = environment_.mutation ? constructed_type(node->name) : nullptr;
    if (!type) {
      node->constant = Value::error(fmt::format("unknown type: {}", node->name));
      return undeclared(*node);
    }
    for (size_t i = 0; i < node->children.size(); i += 2) {
      Node& key = node->children[i];
      TypePtr given = entry(&node->children[i + 1]);
      TypePtr declared = field_type(key, *type, key.constant.text());
      if (!types_.unify(declared, given)) {
        report(key, fmt::format("expected type of field '{}' is '{}' but provided type is '{}'",
                                key.constant.text(), name_of(declared), name_of(given)));
      }
      key.constant = Value::of_string(unescape_field(key.constant.text()));
    }
    return type;
  }

  TypePtr loop(Node* node) {
    std::vector<Node>& parts = node->children;
    visit(&parts[kRange]);
    visit(&parts[kInitial]);
    const TypePtr& range = parts[kRange].type;
    TypePtr first = dyn_type(), second = dyn_type();
    if (range->kind == Kind::kList || range->kind == Kind::kMap) {
      second = range->element;
      first = range->kind == Kind::kMap     ? range->key
              : parts[kSecond].name.empty() ? second
                                            : simple_type(Kind::kInt);
    } else if (is_unknown(*range)) {
      types_.unify(dyn_type(), range);
    } else {
      report(parts[kRange], fmt::format("expression of type '{}' cannot be range of a "
                                        "comprehension (must be list, map, or dynamic)",
                                        name_of(range)));
    }
    size_t base = locals_.size();
    node->slot = static_cast<int16_t>(base);
    locals_.push_back({parts[kAccumulator].name, parts[kInitial].type});
    locals_.push_back({parts[kFirst].name, first});
    locals_.push_back({parts[kSecond].name, second});
    visit(&parts[kCondition]);
    visit(&parts[kStep]);
    expect(parts[kStep], parts[kInitial].type);
    locals_.resize(base + 1);
    visit(&parts[kResult]);
    locals_.resize(base);
    return parts[kResult].type;
  }

  bool is_available(const Overload& overload) const {
    if (overload.scope == Overload::Scope::kMutation) return environment_.mutation;
    return overload.scope == Overload::Scope::kAlways || !environment_.kubernetes;
  }

  bool is_function(std::string_view name) const {
    return std::ranges::any_of(Functions::all().find(name),
                               [&](const Overload& o) { return is_available(o); });
  }

  TypePtr call(Node* node) {
    if (node->member) {  // in sets.contains(a, b), `sets` is no target
      std::string name = fmt::format("{}.{}", qualified_name(node->children[0]), node->name);
      if (is_function(name)) {
        node->name = std::move(name);
        node->member = false;
        node->children.erase(node->children.begin());
      }
    }
    std::vector<TypePtr> arguments;
    for (Node& child : node->children) {
      visit(&child);
      arguments.push_back(child.type);
    }
    if (!is_function(node->name)) return undeclared(*node);
    TypePtr result;
    for (const Overload& overload : Functions::all().find(node->name)) {
      if (overload.member != node->member || overload.parameters.size() != arguments.size() ||
          !is_available(overload))
        continue;
      TypePtr type = environment_.check_types ? result_of(overload, arguments) : dyn_type();
      if (!type) continue;
      node->overloads.push_back(&overload);
      result = !result || same_type(*result, *type) ? type : dyn_type();
    }
    return result ? result : no_overload(*node, arguments);
  }

  // Returns null if the arguments don't fit.
  TypePtr result_of(const Overload& overload, const std::vector<TypePtr>& arguments) {
    Unifier::Instance instance;
    std::vector<TypePtr> parameters;
    for (const TypePtr& type : overload.parameters)
      parameters.push_back(types_.instantiate(type, &instance));
    if (!types_.unify(arguments, parameters)) return nullptr;
    return types_.resolve(types_.instantiate(overload.result, &instance));
  }

  TypePtr no_overload(const Node& node, const std::vector<TypePtr>& arguments) {
    std::vector<std::string> names;
    for (const TypePtr& type : arguments) names.push_back(name_of(type));
    return report(node, fmt::format("found no matching overload for '{}' applied to '{}{}({})'",
                                    node.name, node.member ? names[0] : "", node.member ? "." : "",
                                    fmt::join(names.begin() + node.member, names.end(), ", ")));
  }

  const Environment& environment_;
  Issues& issues_;
  Unifier types_;
  std::vector<Local> locals_;
  std::set<std::string, std::less<>> used_;
};

}  // namespace

std::set<std::string, std::less<>> check(Node* root, const Environment& environment,
                                         Issues* issues) {
  return Checker(environment, issues).run(root);
}

}  // namespace kubus::cel
