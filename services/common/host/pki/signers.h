// The signers of CertificateSigningRequests that belong to Kubernetes, and their rules.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kubus::pki {

struct SignerRules {
  std::string_view name;
  std::string_view extended_usage;  // required: "client auth"
  bool for_kubelets;                // subject system:node:NAME in the group system:nodes
  bool alternative_names;           // requires some; else there may be none for kubelets
};

inline constexpr SignerRules kClientSigner{"kubernetes.io/kube-apiserver-client", "client auth",
                                           false, false};
inline constexpr SignerRules kKubeletClientSigner{"kubernetes.io/kube-apiserver-client-kubelet",
                                                  "client auth", true, false};
inline constexpr SignerRules kKubeletServingSigner{"kubernetes.io/kubelet-serving", "server auth",
                                                   true, true};

// nullptr if the cluster's CA doesn't sign for that signer.
const SignerRules* signer_rules(std::string_view name);

// Returns why the signer can't sign the request, PEM, for these usages; "" : it can.
std::string signing_problem(const SignerRules& rules, const std::vector<std::string>& usages,
                            const std::string& request_pem);

}  // namespace kubus::pki
