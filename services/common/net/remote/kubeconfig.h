// Reads kubeconfig files as kubectl does: of several files, the first that defines a name wins, and
// paths are relative to the file that contains them.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/net/http/websocket_client.h"

namespace kubus::remote {

// One context, with its cluster and its user.
struct Context {
  std::string name, ns;
  std::string server;  // a URL
  // The other machines of the control plane: `servers` of the extension "kubus", if `server` is
  // among them.
  std::vector<std::string> other_servers;
  std::string authority_pem;  // "": the system's authorities
  // The cluster has the extension "kubus", or an authority that `kubus up` created.
  bool is_kubus = false;
  struct Entry {
    boost::json::value fields;
    std::string file;
  };
  Entry cluster, user;
};

// Splits the value of KUBECONFIG, and leaves out files that don't exist.
std::vector<std::string> kubeconfig_files(const std::string& list);

// `name`: "" for the current context. kBadRequest names the file or the entry at fault.
Result<Context> read_context(const std::vector<std::string>& files, const std::string& name);

// Ignores files that can't be read.
std::vector<std::string> context_names(const std::vector<std::string>& files);

// Returns the server, the credentials and the impersonation headers of a context, for the path of
// the bus. kBadRequest: a file can't be read, or the context needs something that isn't supported.
Result<http::WebSocketTarget> target_of(const Context& context);

}  // namespace kubus::remote
