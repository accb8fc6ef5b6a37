// The rights of a node for the volumes clusterTrustBundle and podCertificate.
#pragma once

#include <boost/json/object.hpp>

#include "services/store/auth/authorizer.h"

namespace kubus::store {

// Permits a kubelet to read ClusterTrustBundles, and to create and read its PodCertificateRequests.
bool may_mount_certificates(const Access& access, std::string_view node, const View& view);

// Returns why the node can't create a PodCertificateRequest with this spec, or "". Signers rely on
// its names and uids.
std::string refusal_of_pod_certificate(std::string_view node, std::string_view ns,
                                       const boost::json::object& spec, const View& view);

}  // namespace kubus::store
