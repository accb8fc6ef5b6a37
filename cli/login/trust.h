// The first request to a cluster, which also finds the authority of its certificate.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "services/common/net/login/protocol.h"

namespace kubus::cli {

struct TrustOptions {
  std::string ca_file, ca_hash;  // up to one of them
  bool has_logged_in = false;    // before; then `known_pem` is the kubeconfig's authority
  std::string known_pem = {};
};

struct FirstContact {
  enum class Trust : uint8_t {
    kGiven,       // by an option
    kKnown,       // from an earlier login
    kSystem,      // the system's authorities accept the certificate
    kUnconfirmed  // the server has sent the authority itself: the user must confirm it
  };
  Trust trust = Trust::kUnconfirmed;
  std::string authority_pem;               // "": the system's
  std::vector<login::Provider> providers;  // at least one
};

// Sends no credentials. Never replaces a known authority without an option.
Result<FirstContact> contact_cluster(const std::string& server, const TrustOptions& options);

}  // namespace kubus::cli
