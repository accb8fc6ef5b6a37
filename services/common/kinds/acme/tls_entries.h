// The certificates that an Ingress or Gateway names. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::acme {

struct TlsEntry {
  std::string field;            // "spec.tls[0]"
  ObjectKey secret;             // its name may be empty
  std::set<std::string> hosts;  // in lower case
};

bool requests_certificates(const Object& object);
// An entry of an Ingress without hosts gets the hosts of the rules.
std::vector<TlsEntry> tls_entries_of(const Object& object);

}  // namespace kubus::acme
