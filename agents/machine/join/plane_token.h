// Tokens with which machines join the control plane. Their Secret also holds the cluster's keys and
// settings, encrypted with a key that only the printed command has.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>

#include "agents/machine/join/joining.h"
#include "agents/machine/session/session.h"

namespace kubus::machine {

// The content of files, by their path in the state directory.
using SharedFiles = std::map<std::string, std::string>;

// Adds this machine's shared files to the Secret of a token. Returns the key that decrypts them.
Result<std::string> add_shared_files(Session& session, boost::json::object* secret);
// kForbidden: it is a token for nodes, or the key is wrong.
Result<SharedFiles> fetch_shared_files(const JoinRequest& request, const std::string& key);
// Makes the state directory that of a new member, and takes the cluster's settings into `config`.
Status install_shared_files(const SharedFiles& files, const Layout& layout, ClusterConfig* config);

bool is_plane_token(const Object& secret);
// For when the files that they hold are out of date. Prints which it deletes.
Status delete_plane_tokens(Session& session);

}  // namespace kubus::machine
