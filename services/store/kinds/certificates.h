// CertificateSigningRequests as JSON values.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "services/common/host/pki/signers.h"

namespace kubus::store::kinds {

// Whether the request has a condition of that type.
bool has_condition(const boost::json::object& csr, std::string_view type);

// Why the signer can't sign the request; "" : it can.
std::string signing_problem(const pki::SignerRules& rules, const boost::json::object& spec);

}  // namespace kubus::store::kinds
