#include "services/store/operation/selection.h"

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

using selectors::FieldSelector;
using selectors::LabelSelector;

std::string_view value_of(const FieldSelector& fields, std::string_view path) {
  for (const FieldSelector::Term& term : fields.terms()) {
    if (term.equal && term.path == path) return term.value;
  }
  return {};
}

}  // namespace

Result<Selection> Selection::of(const wire::Operation& op, const schema::KindInfo& kind) {
  auto labels = LabelSelector::parse(text_of(op.label_selector()));
  if (!labels) return labels.error();
  auto fields = FieldSelector::parse(text_of(op.field_selector()));
  if (!fields) return fields.error();
  if (Status st = fields->check(kind); !st) return st.error();
  Selection out;
  out.kind_ = &kind;
  out.labels_ = *std::move(labels);
  out.fields_ = *std::move(fields);
  return out;
}

bool Selection::matches(const Stored& stored) const {
  Object object = stored.object(*kind_);
  if (!labels_.everything() &&
      !labels_.matches([&](std::string_view key) { return object.label(key); }))
    return false;
  if (fields_.everything()) return true;
  std::string text;
  return fields_.matches([&](std::string_view path) -> std::optional<std::string_view> {
    auto found = object.field(path);
    if (!found) return std::nullopt;
    text = *std::move(found);
    return text;
  });
}

size_t Selection::max_inspected(size_t usual) const {
  constexpr size_t kFewTerms = 16, kLabelsPerField = 4;  // a field takes longer to find
  size_t terms = labels_.requirements().size() + kLabelsPerField * fields_.terms().size();
  return usual * kFewTerms / std::max(terms, kFewTerms);
}

std::string_view Selection::equal_to(std::string_view path) const {
  return value_of(fields_, path);
}

bool Selection::is_narrow(std::string_view ns) const {
  if (!equal_to("metadata.name").empty() && (!kind_->namespaced || !ns.empty())) return true;
  std::string_view node = equal_to("spec.nodeName");
  return !node.empty() && kind_->builtin_resource() == "pods" && node.size() <= kMaxName;
}

std::string selected_node(const schema::KindInfo& kind, std::string_view field_selector,
                          std::string_view label_selector) {
  if (kind.group.empty() && kind.builtin_resource() == "persistentvolumes") {
    auto labels = LabelSelector::parse(label_selector);
    if (!labels) return "";
    for (const LabelSelector::Requirement& r : labels->requirements()) {
      if (r.key == "kubernetes.io/hostname" && r.op == LabelSelector::Op::kIn &&
          r.values.size() == 1)
        return r.values.front();
    }
    return "";
  }
  auto fields = FieldSelector::parse(field_selector);
  if (!fields) return "";
  if (kind.builtin_resource() == "volumemoves")
    return std::string(value_of(*fields, "status.source"));
  return std::string(
      value_of(*fields, kind.builtin_resource() == "nodes" ? "metadata.name" : "spec.nodeName"));
}

std::string selected_name(std::string_view field_selector) {
  if (field_selector.empty()) return "";
  auto fields = FieldSelector::parse(field_selector);
  return fields ? std::string(value_of(*fields, "metadata.name")) : "";
}

}  // namespace kubus::store
