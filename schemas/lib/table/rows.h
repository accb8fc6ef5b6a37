// Computed cells by kind. Internal to this folder.
#pragma once

#include <boost/json/array.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/jsonpath/jsonpath.h"
#include "schemas/lib/object.h"

namespace kubus::table {

namespace json = boost::json;

// A row under construction.
class Row {
 public:
  // `cells` has one value for each column of the object's kind.
  Row(const Object& object, int64_t now, json::array* cells)
      : object_(object), now_(now), cells_(*cells) {}

  template <class T>
  const T& object() const {
    return *object_.as<T>();
  }
  const Object& whole() const { return object_; }
  int64_t now() const { return now_; }

  void set(std::string_view column, std::string_view text) {
    put(column, json::value(json::string_view(text.data(), text.size())));
  }
  void set(std::string_view column, int64_t number) { put(column, json::value(number)); }

 private:
  void put(std::string_view column, json::value cell);

  const Object& object_;
  int64_t now_;
  json::array& cells_;
};

std::string or_none(std::string s);
// The age of a time in unix seconds, "5m"; "<unknown>" if absent.
std::string age(std::optional<int64_t> time, int64_t now);

// The function that computes the cells without a path, by the full name of the kind's type.
using FillRow = void (*)(Row&);
// Returns nullptr if the kind has no such cells.
FillRow computed_cells(std::string_view type);

// Returns the cells of a custom object, with the parsed path of each column.
json::array custom_cells(const Object& object,
                         const std::vector<std::optional<jsonpath::Path>>& paths, int64_t now);

void pod_row(Row& row);
// In infra_rows.cc.
void component_status_row(Row& row);
void persistent_volume_row(Row& row);
void persistent_volume_claim_row(Row& row);
void volume_standby_row(Row& row);
void storage_class_row(Row& row);
void csi_node_row(Row& row);
void ingress_row(Row& row);
void ingress_class_row(Row& row);
void ip_address_row(Row& row);
void flow_schema_row(Row& row);
void priority_level_row(Row& row);
void resource_claim_row(Row& row);
void validating_policy_row(Row& row);
void mutating_policy_row(Row& row);
void validating_binding_row(Row& row);
void mutating_binding_row(Row& row);
// In workload_rows.cc.
void stateful_set_row(Row& row);
void controller_revision_row(Row& row);
void job_row(Row& row);
void cron_job_row(Row& row);
void autoscaler_row(Row& row);
void resource_quota_row(Row& row);
// In gateway_rows.cc.
void gateway_class_row(Row& row);
void gateway_row(Row& row);
void http_route_row(Row& row);
// In metrics_rows.cc.
void node_metrics_row(Row& row);
void pod_metrics_row(Row& row);
// In access_rows.cc.
void role_binding_row(Row& row);
void cluster_role_binding_row(Row& row);
void certificate_request_row(Row& row);

}  // namespace kubus::table
