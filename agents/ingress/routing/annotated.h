// What the annotations of an Ingress mean for the requests of its paths. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/ingresses.h"
#include "services/common/kinds/nginx/annotations.h"

namespace kubus::ingress {

// Certificate authorities fetch these paths over plain HTTP, without credentials.
bool is_acme_path(const std::string& path);

// Returns the Secret with the authorities of its clients, as NAMESPACE/NAME; "": it names none.
std::string authority_secret_of(const Object& ingress);
bool may_read_secret(const Object& ingress, std::string_view name,
                     const std::vector<Object>& grants);

class Annotated;

// What the Ingresses of one host have in common.
struct SharedHost {
  std::string name;
  std::map<std::string, std::set<std::string>> paths;  // by namespace
  // Those with a server-snippet or client certificates, oldest first.
  std::vector<const Annotated*> rulers;
};

class Annotated {
 public:
  // Adds the problems of the annotations to `to`, which must outlive this, as must `sources`.
  Annotated(const Object& ingress, const Sources& sources, Routing* to);

  const nginx::Annotations& annotations() const { return annotations_; }
  // Whether its requests must not reach another route.
  bool is_protected() const { return annotations_.closed || annotations_.has_guards(); }

  // Returns the backend for a path that leads to `service`, and adds it to the model. `service`:
  // the name of a backend without annotations, or kNoBackend. `pattern`: matches the whole path of
  // requests.
  std::string backend_for(const std::string& service, const SharedHost& host,
                          const std::string& path, const std::string& pattern);

 private:
  void report(const char* reason, std::string message, bool refuses = true);
  void close(const char* reason, const std::string& message);
  void read_users();
  void read_clients();
  void check_patterns();
  bool add_host_rules(const SharedHost& host, const std::string& path, Handling* to);
  bool add_handshake(const std::string& host, const ClientGuard& guard);
  Handling handling_for(const std::string& path, const std::string& pattern) const;
  bool add_auth_backend(const std::string& host, Guards* guards);

  Object ingress_;
  const Sources& sources_;
  Routing& to_;
  nginx::Annotations annotations_;
  bool is_excluded_ = false;
  size_t script_bytes_ = 0;  // of all its backends
  std::vector<User> users_;
  std::optional<ClientGuard> client_guard_;
  // Paths with equal handling share a backend.
  std::vector<std::pair<std::string, Handling>> backends_;
};

}  // namespace kubus::ingress
