// The objects that the selectors of a list or of a delete of a collection match.
#pragma once

#include <string>
#include <string_view>

#include "schemas/lib/selectors/selectors.h"
#include "services/store/state/view.h"

namespace kubus::wire {
struct Operation;
}

namespace kubus::store {

// Objects on a page of a list, unless the client sets a limit.
inline constexpr size_t kListPage = 500;

class Selection {
 public:
  // kBadRequest: a selector is malformed, or the kind can't be selected by one of its fields.
  static Result<Selection> of(const wire::Operation& op, const schema::KindInfo& kind);

  bool everything() const { return labels_.everything() && fields_.everything(); }
  const selectors::LabelSelector& labels() const { return labels_; }
  // Any thread.
  bool matches(const Stored& stored) const;
  // Returns how many objects a page may inspect in the time that `usual` take with few terms.
  size_t max_inspected(size_t usual) const;
  // The value that a field must have; "": any.
  std::string_view equal_to(std::string_view path) const;
  // Whether the objects can be found by name: one object, or the Pods of a node.
  bool is_narrow(std::string_view ns) const;

 private:
  const schema::KindInfo* kind_ = nullptr;
  selectors::LabelSelector labels_;
  selectors::FieldSelector fields_;
};

// The node to which a field selector restricts a list; "" : none.
std::string selected_node(const schema::KindInfo& kind, std::string_view field_selector,
                          std::string_view label_selector);
// The name to which it does; "" : none.
std::string selected_name(std::string_view field_selector);

}  // namespace kubus::store
