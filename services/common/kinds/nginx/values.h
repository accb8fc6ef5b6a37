// The forms of values in annotations of ingress-nginx. Pure. nullopt means that a text is
// malformed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/nginx/annotations.h"

namespace kubus::nginx {

std::string_view trimmed(std::string_view text);
// Whether the text has only letters, digits and `others`, and isn't empty.
bool consists_of(std::string_view text, std::string_view others);
bool has_control_characters(std::string_view text);
// Whether an answer with this status has a Location.
bool is_redirect(int status);
// Returns the parts between commas, except for empty ones.
std::vector<std::string_view> items_of(std::string_view text);

// "8m", "512k", "100".
std::optional<uint64_t> parse_size(std::string_view text);
// "600" or "600s", from one second to 24 days.
std::optional<uint64_t> parse_seconds(std::string_view text);
// Addresses and networks, separated by commas. Returns them in CIDR notation.
std::optional<std::vector<std::string>> parse_networks(std::string_view text);
std::optional<std::vector<std::string>> parse_header_names(std::string_view text);
// Returns the part of the request that nginx's variable of this name has.
std::optional<Piece> request_variable(const std::string& name);
// Any text with variables. `find` gets their names in lower case.
std::optional<Template> parse_variables(
    std::string_view text, const std::function<std::optional<Piece>(const std::string&)>& find);
// A URL or a part of one, with variables such as $host.
std::optional<Template> parse_template(std::string_view text);
// Sets the scheme, host, port and path.
std::optional<ExternalAuth> parse_auth_url(std::string_view text);

}  // namespace kubus::nginx
