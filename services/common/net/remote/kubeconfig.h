// Reads kubeconfig files as kubectl does: of several files, the first that defines a name wins, and
// paths are relative to the file that contains them.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/net/http/download.h"
#include "services/common/net/http/websocket_client.h"
#include "services/common/net/remote/exec_plugin.h"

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
  // Copies of the context share it. Null without `exec`, and if the user also has a token or a
  // certificate, which kubectl prefers too.
  std::shared_ptr<ExecPlugin> plugin;
};

// Splits the value of KUBECONFIG, and leaves out files that don't exist.
std::vector<std::string> kubeconfig_files(const std::string& list);

// `name`: "" for the current context. kBadRequest names the file or the entry at fault.
Result<Context> read_context(const std::vector<std::string>& files, const std::string& name);

// Ignores files that can't be read.
std::vector<std::string> context_names(const std::vector<std::string>& files);

// Returns the server, the credentials and the impersonation headers of a context, for the path of
// the bus. kBadRequest: a file can't be read, or the context needs something that isn't supported.
// Runs no plugin, so the target lacks a plugin's credentials.
Result<http::WebSocketTarget> target_of(const Context& context);
// Adds the credentials of the plugin, if there is one. See ExecPlugin for the errors.
Result<http::WebSocketTarget> authenticated_target_of(const Context& context, int64_t now);

// For plain requests to the server of a target, with its credentials. `path` starts with "/".
http::DownloadOptions download_options_of(const http::WebSocketTarget& target);
http::ClientRequest request_to(const http::WebSocketTarget& target, const std::string& method,
                               const std::string& path);

}  // namespace kubus::remote
