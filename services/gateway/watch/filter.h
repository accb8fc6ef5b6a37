// The objects that a watch selects, and what an event means for that selection.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::wire {
struct Event;
}

namespace kubus::gateway {

// The type of an event for a client. An object that enters the selection is added, and one that
// leaves it is deleted.
enum class WatchEventType : uint8_t { kAdded, kModified, kDeleted };

class WatchFilter {
 public:
  using Identity = std::tuple<std::string, std::string, std::string, std::string>;

  // Returns kBadRequest for an invalid selector.
  static Result<WatchFilter> of(const HttpRequest& request, const ResourcePath& path);

  // Filters with equal identities select the same objects.
  Identity identity() const { return {ns_, name_, label_text_, fields_.str()}; }
  // "": all namespaces.
  const std::string& ns() const { return ns_; }
  // The only name that matches; "": there may be several.
  const std::string& name() const { return name_; }
  const selectors::LabelSelector& labels() const { return labels_; }
  const selectors::FieldSelector& fields() const { return fields_; }

  // Returns nullopt if the event's object is selected neither before nor after the event.
  std::optional<WatchEventType> type_of(const wire::Event& event, const Object& object) const;

 private:
  selectors::LabelSelector labels_;
  selectors::FieldSelector fields_;
  std::string ns_, name_, label_text_;
};

}  // namespace kubus::gateway
