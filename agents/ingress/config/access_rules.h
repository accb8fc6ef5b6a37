// Which requests may reach a backend: by address, rate, password, size and an external server.
// Pure.
#pragma once

#include <string>
#include <vector>

#include "agents/ingress/config/files.h"
#include "agents/ingress/routing/model.h"

namespace kubus::ingress {

// The start of a rule that frees a connection. A plain refusal would keep it open.
inline constexpr const char* kRefuseAndClose =
    R"(  http-request deny deny_status 503 content-type text/plain string "too many open requests\n" hdr connection close)";

// Lines that define the ACL `name` for clients in these networks.
std::string render_networks(const std::string& name, const std::vector<std::string>& networks);

// The lines of a backend for certificates and addresses. No answer comes before them.
std::string render_client_checks(const Guards& guards);
// The lines for rates. They follow CORS, so that a page can read the refusal.
std::string render_limits(const Guards& guards);
// The lines for sizes and authentication.
std::string render_request_checks(const Guards& guards, const Settings& settings);
// The lines of a backend for an external server that isn't a Service.
std::string render_remote(const Remote& remote, const Settings& settings);
// The sections that these lines need.
std::string render_access_sections(const Model& model, const Settings& settings);

// Whether they need the Lua script, too.
bool needs_script(const Model& model);
// Whether there is a frontend "auth".
bool has_external_auth(const Model& model);
extern const char* const kAccessScript;

}  // namespace kubus::ingress
