// References of a Pod to ConfigMaps, Secrets and claims of its namespace.
#pragma once

#include <compare>
#include <functional>
#include <map>
#include <string>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

struct RefKey {
  std::string resource;  // "configmaps"
  std::string name;
  friend auto operator<=>(const RefKey&, const RefKey&) = default;
};

// Returns an empty Object if it doesn't exist.
using Lookup = std::function<Object(const RefKey&)>;

// A token of the Pod's ServiceAccount: its audience and lifetime.
struct TokenKey {
  std::string audience;  // "" : the API server
  int64_t seconds = 0;
  friend auto operator<=>(const TokenKey&, const TokenKey&) = default;
};

// kUnavailable: no token is available, with the reason.
using TokenLookup = std::function<Result<std::string>(const TokenKey&)>;

// The name of a projected volume, and the index of one of its sources.
using SourceKey = std::pair<std::string, size_t>;
// The certificates of each clusterTrustBundle, and the key and chain of each podCertificate.
using PemSources = std::map<SourceKey, std::string>;

}  // namespace kubus::kubelet
