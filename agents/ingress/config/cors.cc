#include "agents/ingress/config/cors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agents/ingress/config/text.h"
#include "agents/ingress/routing/pattern.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

bool has_wildcard(const std::vector<std::string>& list) {
  return std::ranges::count(list, "*") > 0;
}

std::string origin_pattern(std::string_view origin, bool any_labels) {
  if (origin == "*") return ".+";
  // Browsers leave out the scheme's own port.
  if ((origin.starts_with("http:") && origin.ends_with(":80")) ||
      (origin.starts_with("https:") && origin.ends_with(":443")))
    origin = origin.substr(0, origin.rfind(':'));
  const std::vector<std::string_view> parts = split_text(origin, '*', 2);
  std::string out = encode(parts[0], "", "\\x");
  if (parts.size() == 1) return out;
  return out + (any_labels ? "[-.a-z0-9]+" : "[-a-z0-9]+") + encode(parts[1], "", "\\x");
}

// Sets txn.origin if the request's origin is allowed.
std::string render_origins(const nginx::Cors& cors) {
  if (cors.origins.empty()) return "";
  if (has_wildcard(cors.origins) && !cors.expands_wildcards)
    return "  http-request set-var(txn.origin) str(*)\n";
  std::string out;
  for (const std::string& origin : cors.origins) {
    out += "  acl origin req.fhdr(origin,1) -i -m reg -- " +
           word(whole(origin_pattern(origin, cors.expands_wildcards))) + "\n";
  }
  return out +
         "  http-request set-var(txn.origin) req.fhdr(origin,1) if origin\n"
         "  http-after-response add-header Vary Origin\n";
}

// Sets the header if the variable `condition` is set too.
std::string render_permission(std::string_view name, const std::string& value,
                              std::string_view condition = "origin") {
  return fmt::format(
      "  http-after-response set-header Access-Control-{} {} if {{ var(txn.origin) -m found }} "
      "{{ var(txn.{}) -m found }}\n",
      name, value, condition);
}

std::string list_word(const std::vector<std::string>& list) {
  return format(fmt::to_string(fmt::join(list, ", ")));
}

}  // namespace

std::string render_cors(const nginx::Cors& cors) {
  std::string out =
      render_origins(cors) +
      "  http-request set-var(txn.preflight) req.fhdr(access-control-request-method,1) if "
      "METH_OPTIONS { req.fhdr(origin) -m found }\n"
      "  http-request set-var(txn.requested) req.fhdr(access-control-request-headers,1)\n"
      "  http-request return status 204 if { var(txn.preflight) -m found }\n"
      "  http-response del-header access-control-allow- -m beg\n";
  out += render_permission("Allow-Origin", "%[var(txn.origin)]");
  if (cors.credentials) out += render_permission("Allow-Credentials", "true");
  if (!cors.exposed.empty()) out += render_permission("Expose-Headers", list_word(cors.exposed));
  out += render_permission("Max-Age", std::to_string(cors.max_age_seconds), "preflight");
  auto allow = [&](const char* name, const std::vector<std::string>& list, const char* variable) {
    if (cors.expands_wildcards && has_wildcard(list)) {
      out += render_permission(name, fmt::format("%[var(txn.{})]", variable), variable);
    } else if (!list.empty()) {
      out += render_permission(name, list_word(list), "preflight");
    }
  };
  allow("Allow-Methods", cors.methods, "preflight");
  allow("Allow-Headers", cors.headers, "requested");
  return out;
}

}  // namespace kubus::ingress
