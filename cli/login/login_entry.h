// A login's context, cluster and user in a kubeconfig. Their user runs `kubus login-token ID`.
#pragma once

#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::cli {

struct LoginEntry {
  std::string file;                    // that has the entries, or will get them
  std::string context, cluster, user;  // their names
  std::string server;
  std::string id = {};  // "": there was no login yet
  bool has_cluster = false;
  std::string authority_pem = {};  // the cluster's; "": the system's
};

// Returns `given`, else the files of KUBECONFIG, else ~/.kube/config. They needn't exist.
std::vector<std::string> login_kubeconfigs(const std::string& given);

// Without `server`, the context must be a login's; without `context` too, it is the current one.
// Returns kBadRequest if a file is malformed, or if a login would replace entries that aren't its
// own.
Result<LoginEntry> find_login_entry(const std::vector<std::string>& files, std::string context,
                                    const std::string& server);

// Writes the entries, and makes the context the current one. Other entries and fields keep their
// values. `program`: the path of `kubus`; `ns`: "" keeps the namespace.
Status write_login_entry(const LoginEntry& entry, const std::string& program,
                         const std::string& ns);

}  // namespace kubus::cli
