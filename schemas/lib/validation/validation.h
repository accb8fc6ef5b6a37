// Defaults and rules that schema attributes express: required fields, enums, formats, bounds,
// immutable fields. services/store/kinds has the rules of single kinds that attributes can't
// express.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::validation {

namespace json = boost::json;

// Collects the causes of a refusal. Paths have Kubernetes' form: spec.containers[0].ports[1].name,
// data[bad key].
class FieldErrors {
 public:
  void required(std::string field, std::string_view detail = "");
  void invalid(std::string field, const json::value& value, std::string_view detail);
  void not_supported(std::string field, const json::value& value,
                     const std::vector<std::string>& allowed);
  void forbidden(std::string field, std::string_view detail);
  void duplicate(std::string field, const json::value& value);
  void not_found(std::string field, const json::value& value);
  void too_long(std::string field, size_t most);
  void too_many(std::string field, size_t have, size_t most);
  void type_invalid(std::string field, const json::value& value, std::string_view detail);

  // Adds a cause unchanged.
  void add(Cause cause) { causes_.push_back(std::move(cause)); }

  bool empty() const { return causes_.empty(); }
  const std::vector<Cause>& causes() const { return causes_; }
  // kInvalid: `Pod "web" is invalid: spec.containers: Required value`, several joined in brackets.
  Error error(std::string_view kind, std::string_view name) const;

 private:
  std::vector<Cause> causes_;
};

// Fills every absent field that has a default, at all levels, in structs that are present or
// `always` shown.
void apply_defaults(const schema::TypeInfo& type, json::value& value);
// Checks `value` against the rules of `type`. `path` is the value's own path; "" means a whole
// object, whose metadata and status are skipped.
void check(const schema::TypeInfo& type, const json::value& value, std::string_view path,
           FieldErrors* errors);
// Reports fields marked immutable that differ.
void check_immutable(const schema::TypeInfo& type, const json::object& before,
                     const json::value& after, std::string_view path, FieldErrors* errors);

// Names and formats. Each check returns "" or the rule that the text breaks.
std::string check_dns1123_label(std::string_view s);      // ≤ 63
std::string check_dns1123_subdomain(std::string_view s);  // ≤ 253
std::string check_dns1035_label(std::string_view s);
std::string check_qualified_name(std::string_view s);  // [prefix/]name, label and annotation keys
std::string check_label_value(std::string_view s);
std::string check_port_name(std::string_view s);
std::string check_ip(std::string_view s);
std::string check_cidr(std::string_view s);
bool is_ipv6(std::string_view address);  // of a valid address
// The usual text of an address or network, 10.9.0.0/24 for 10.9.0.7/24; "" if it is invalid.
std::string canonical_ip(std::string_view s);
std::string canonical_cidr(std::string_view s);
// Whether a network is a part of another one, but not all of it.
bool is_part_of(std::string_view part, std::string_view whole);
// An address that other machines can reach: neither unspecified nor link-local, and not loopback
// unless allowed.
enum class Loopback : uint8_t { kRefused, kAllowed };
std::string check_reachable_ip(std::string_view s, Loopback loopback);
std::string check_fqdn(std::string_view s);  // a domain name of two labels or more
std::string check_env_name(std::string_view s);
std::string check_config_key(std::string_view s);  // keys of ConfigMaps and Secrets
// By FieldInfo::format; an unknown format accepts everything.
std::string check_format(std::string_view format, std::string_view s);

}  // namespace kubus::validation
