#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {

struct Schema::Parts {
  Node root;
  // The paths of the subresource scale; "" if it has none.
  std::string spec_replicas, status_replicas, label_selector;
  Lazy<PatchTypes> types;
};

namespace {

// Returns the value at a path such as ".spec.replicas", or null.
const json::value* scale_field(const json::value& object, const std::string& path) {
  if (path.empty()) return nullptr;
  const json::value* at = &object;
  for (const std::string& key : split(path.substr(1), '.')) at = old_member(at, key);
  return at;
}

void check_replicas(const json::value& object, const std::string& path, Report* report) {
  const json::value* replicas = scale_field(object, path);
  if (replicas == nullptr) return;
  Path root;
  if (!replicas->is_int64() || replicas->get_int64() < 0) {
    report->invalid(root.child(path), *replicas, "should be a non-negative integer");
  } else if (replicas->get_int64() > INT32_MAX) {
    report->invalid(root.child(path), *replicas, "should be less than or equal to 2147483647");
  }
}

void check_scale(const Schema::Parts& parts, const json::value& object, bool status,
                 Report* report) {
  if (!status) check_replicas(object, parts.spec_replicas, report);
  check_replicas(object, parts.status_replicas, report);
  const json::value* selector = scale_field(object, parts.label_selector);
  if (selector != nullptr && !selector->is_string())
    report->invalid(Path().child(parts.label_selector), *selector, "must be a string");
}

// Duplicates pass as long as the old object has any.
void check_new_duplicates(const Node& root, const json::value& object, const json::value* old,
                          Run* run) {
  size_t before = run->report.count();
  check_list_types(root, object, Path(), run);
  size_t after = run->report.count();
  if (after == before || old == nullptr) return;
  check_list_types(root, *old, Path(), run);
  if (run->report.count() > after) run->report.drop_since(before);
}

// Whether a cause breaks what the types and the estimated costs of rules rely on.
bool blocks_rules(const Cause& cause) {
  return cause.reason != "FieldValueInvalid" && cause.reason != "FieldValueDuplicate" &&
         cause.reason != "FieldValueForbidden";
}

void prepare_node(const Node& node) {
  const Extras& extras = node.extras();
  if (extras.pattern) extras.pattern->program();
  if (extras.rules && declared_type(node).type) compiled_rules(node);
  for (const Node& property : node.properties) prepare_node(property);
  if (node.items) prepare_node(*node.items);
  if (node.values) prepare_node(*node.values);
  if (const Junctors* j = extras.junctors.get()) {
    for (const auto* list : {&j->all_of, &j->any_of, &j->one_of})
      std::ranges::for_each(*list, prepare_node);
    if (j->negated) prepare_node(*j->negated);
  }
}

}  // namespace

bool Run::spend(uint64_t work) {
  if (work > budget.work) interrupted = true;
  if (interrupted) return false;
  budget.work -= work;
  return true;
}

Schema::Schema(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Schema::~Schema() = default;

std::shared_ptr<const Schema> Schema::compile(const json::value& version) {
  auto parts = std::make_unique<Parts>();
  const json::value& schema = value_in(value_in(version, "schema"), "openAPIV3Schema");
  parts->root = read_schema(schema);
  if (!schema.is_object()) parts->root.preserves = true;
  const json::value& scale = value_in(value_in(version, "subresources"), "scale");
  parts->spec_replicas = text_in(scale, "specReplicasPath");
  parts->status_replicas = text_in(scale, "statusReplicasPath");
  parts->label_selector = text_in(scale, "labelSelectorPath");
  return std::shared_ptr<const Schema>(new Schema(std::move(parts)));
}

void Schema::prepare() const {
  prepare_node(parts_->root);
  type();
}

Status Schema::prune(json::value& object, std::vector<codec::Problem>* problems) const {
  return prune_value(parts_->root, object, Path(), problems);
}

bool Schema::fill_defaults(json::value& object) const {
  Result<bool> changed = fill_value(parts_->root, object);
  return !changed || *changed;
}

Status Schema::conform(json::value& object, std::vector<codec::Problem>* problems) const {
  if (Status pruned = prune(object, problems); !pruned) return pruned;
  Result<bool> filled = fill_value(parts_->root, object);
  return filled ? Status() : Status(std::move(filled).error());
}

bool Schema::validate(const json::value& object, const Write& write,
                      validation::FieldErrors* errors) const {
  const Node& root = parts_->root;
  std::vector<std::string> warnings;
  Run run;
  run.warnings = &warnings;
  if (write.max_work) run.budget.work = *write.max_work;
  Path path;
  if (!write.status) {
    check_values(root, object, write.old, path, &run);
  } else if (const json::value* status = old_member(&object, "status");
             status && root.property("status")) {
    check_values(*root.property("status"), *status, old_member(write.old, "status"),
                 path.child("status"), &run);
  }
  check_scale(*parts_, object, write.status, &run.report);
  if (!write.status) check_embedded(root, object, path, &run);
  check_new_duplicates(root, object, write.old, &run);
  if (root.has(kRules) && std::ranges::any_of(run.report.causes(), blocks_rules)) {
    run.report.invalid(path, nullptr,
                       "some validation rules were not checked because the object was invalid; "
                       "correct the existing errors to complete validation");
  } else {
    check_rules(root, object, write.old, Ratcheting::kOn, path, &run);
  }
  if (run.interrupted && write.max_work) return false;
  if (run.interrupted) {
    errors->add(
        {"FieldValueForbidden",
         "Forbidden: validation takes too long; reduce the size of the object or of its schema",
         path.field()});
    return true;
  }
  std::set<std::pair<std::string_view, std::string_view>> seen;
  for (const Cause& cause : run.report.causes()) {
    if (seen.emplace(cause.field, cause.message).second) errors->add(cause);
  }
  if (write.warnings)
    write.warnings->insert(write.warnings->end(), warnings.begin(), warnings.end());
  return true;
}

Status Schema::check_applied(const json::value& applied) const {
  return check_applied_value(parts_->root, applied);
}

cel::TypePtr Schema::expression_type() const {
  return declared_type(parts_->root).type;
}

const schema::TypeInfo& Schema::type() const {
  return *parts_->types.get([&] { return patch_types(parts_->root); }).types.front();
}

}  // namespace kubus::structural
