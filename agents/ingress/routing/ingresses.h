// Turns Ingresses, with the Services and Secrets that they name, into routes. Pure.
#pragma once

#include <compare>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "agents/ingress/routing/certificates.h"
#include "agents/ingress/routing/exclusions.h"
#include "agents/ingress/routing/host_rights.h"
#include "agents/ingress/routing/model.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/requests/refusals.h"

namespace kubus::ingress {

constexpr std::string_view kController = "kubus.io/ingress";

// The functions below are only for the Ingresses that pass hosts::is_own_ingress().

// The Secrets with its certificates and passwords, as NAMESPACE/NAME.
std::vector<std::string> secrets_of(const Object& ingress, const std::vector<Object>& grants);
// Whether it names a Secret of another namespace, which a ReferenceGrant must permit.
bool needs_grants(const Object& ingress);

struct NamedSecret {
  TlsSecret tls;
  Object object;  // empty if it doesn't exist
};

// The other objects, by NAMESPACE/NAME.
struct Sources {
  std::function<Object(const std::string&)> service;  // empty if it doesn't exist
  std::function<std::vector<Object>(const std::string&)> slices;
  std::function<TlsSecret(const std::string&)> secret;
  std::function<Object(const std::string&)> passwords;  // a Secret; empty if it doesn't exist
  HostRights hosts = {};
  Exclusions exclusions = {};
  std::vector<Object> grants = {};
  bool extends_annotations = false;  // the setting ingressExtendedAnnotations
  // Returns a ConfigMap with only its key ca.crt; empty if it doesn't exist, or lacks that key.
  std::function<Object(const std::string&)> config_map = {};
  // Returns a Namespace, at least those of Ingresses with an auth-url. May be empty.
  std::function<Object(std::string_view)> ns = {};

  Exclusion exclusion_of(const Suspect& suspect) const;
};

// Why a part of an Ingress isn't served; for an Event.
struct Problem {
  std::string ingress;  // NAMESPACE/NAME
  std::string reason, message;
  bool refuses = false;  // requests fail for it, and the diagnosis can't tell from other objects
  bool is_self_contained = false;  // the message reveals nothing about other objects
  friend auto operator<=>(const Problem&, const Problem&) = default;
};

struct Routing {
  Model model;
  CertificateChoice certificates;  // route_all() puts the chosen ones into the model
  std::set<Problem> problems;
  std::set<std::string> services;  // named by an Ingress, whether they exist or not
};

// If several Ingresses claim the same host and path, the oldest one has it. Those that borrow a
// host come last.
Routing route_ingresses(std::vector<Object> ingresses, const Sources& sources);

}  // namespace kubus::ingress
