// What the annotations of an Ingress mean for the requests of its paths. Pure.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agents/ingress/routing/ingresses.h"
#include "services/common/kinds/nginx/annotations.h"

namespace kubus::ingress {

// Certificate authorities fetch these paths over plain HTTP, without credentials.
bool is_acme_path(const std::string& path);

class Annotated {
 public:
  // Adds the problems of the annotations to `to`, which must outlive this, as must `sources`.
  Annotated(const Object& ingress, const Sources& sources, Routing* to);

  const nginx::Annotations& annotations() const { return annotations_; }
  // Whether its requests must not reach another route.
  bool is_protected() const { return annotations_.closed || annotations_.has_guards(); }

  // Returns the backend for a path that leads to `service`, and adds it to the model. `service`:
  // the name of a backend without annotations. `pattern`: matches the whole path of requests.
  std::string backend_for(const std::string& service, const std::string& host,
                          const std::string& path, const std::string& pattern);

 private:
  void report(const char* reason, std::string message, bool refuses = true);
  void read_users();
  Handling handling_for(const std::string& path, const std::string& pattern) const;
  bool add_auth_backend(const std::string& host, Guards* guards);

  Object ingress_;
  const Sources& sources_;
  Routing& to_;
  nginx::Annotations annotations_;
  bool is_excluded_ = false;
  std::vector<User> users_;
  // Paths with equal handling share a backend.
  std::vector<std::pair<std::string, Handling>> backends_;
};

}  // namespace kubus::ingress
