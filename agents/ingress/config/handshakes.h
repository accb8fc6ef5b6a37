// The TLS handshakes of a frontend: for each name, the certificate that haproxy presents, and the
// authority against which it verifies the client's certificate. Pure.
#pragma once

#include <string>

#include "agents/ingress/config/frontends.h"

namespace kubus::ingress {

// Both are empty for a frontend without TLS.
struct FrontendTls {
  std::string bind_options;
  std::string rules;  // set sess.authority to the digest of the connection's authority
};

// A Handshake doesn't apply to a host that has routes, but no guard with its authority. It is
// strict only if all routes of the host require a certificate of that authority.
FrontendTls render_handshakes(const Model& model, const Frontend& frontend, Files* files);

// haproxy resumes a session under any name and port, with the result of its first verification. So
// ports that verify clients issue no tickets, and the session cache, which all ports share, is off.
// Returns the line for the global section, if the model needs it.
std::string render_session_cache(const Model& model);

// Returns the options of a bind or server that verify the peer. See read_authority().
std::string authority_options(const std::string& authority, Files* files);

}  // namespace kubus::ingress
