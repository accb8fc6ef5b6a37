// The kinds of certificates.k8s.io as JSON values.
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

// Return the rule that the name of a signer or of a ClusterTrustBundle breaks, or "".
std::string check_signer(std::string_view name);
std::string check_bundle_name(std::string_view name);

class Checked;
// Checks the fields that a podCertificate and its request share: the signer, the lifetime, and the
// map with the name `annotations`.
void check_certificate_order(const Checked& order, std::string_view annotations);

// Returns spec.request, decoded.
std::string pem_in(const boost::json::object& spec);

}  // namespace kubus::store::kinds
