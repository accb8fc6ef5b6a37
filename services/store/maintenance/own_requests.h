// Requests of the store itself. They run like any other, under the actor "store".
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "services/common/kinds/credentials/ended.h"
#include "services/store/state/batch.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct FirstObjects {
  std::string first_service_ip;  // of Service default/kubernetes
  std::string api_address;       // its endpoint; "" or loopback: none
  int api_port = 6443;
  std::string dns_service_ip;    // of Service kube-system/kube-dns; "": any
  bool ingress = false;          // whether to create the classes of Kubus' own Ingress controller
  std::string reserved_address;  // for token::kFirstMachineAnnotation; "": it stays as it is
  std::string api_names = {};    // the same for token::kApiNamesAnnotation
  std::vector<std::string> service_ranges = {};  // of ServiceCIDR kubernetes, IPv4 first
  int64_t now_unix_seconds = 0;
  // PEM, for the ConfigMap extension-apiserver-authentication; "": it isn't published.
  std::string cluster_ca = {}, front_proxy_ca = {};
  bool only_missing = false;  // objects that exist aren't repaired
};

// Returns a request that creates what `view` lacks of a cluster's first objects: namespaces, the
// system's PriorityClasses, the default StorageClass, IngressClass, GatewayClass and roles, the
// Services of the API and of DNS, the ServiceCIDR; and repairs the roles and the API's endpoint.
// nullopt: all is there.
std::optional<Payload> first_objects(const View& view, const FirstObjects& options,
                                     const std::string& id);
// Returns whether the change may have deleted one of these objects.
bool deletes_first_object(const Published& change);
// Returns a request for each namespace that publishes another certificate of the CA than `ca`, as
// all do after its renewal. The requests' ids begin with `id`.
std::vector<Payload> republish_authority(const View& view, const std::string& ca,
                                         const std::string& id);
// Returns a request that sets an annotation of the namespace kube-system; "" removes it.
Payload annotate_cluster(const char* key, std::string_view value, const std::string& id);
// The same for these Nodes, each on its own.
Payload annotate_nodes(std::span<const std::string> names, const char* key, std::string_view value,
                       const std::string& id);
// Returns a request for each CustomKind in which an earlier release has stored the address of a
// conversion webhook. The requests' ids begin with `id`.
std::vector<Payload> hide_conversion_webhooks(const View& view, const std::string& id);
// Returns a request that deletes these Events, each on its own.
Payload remove_events(const std::vector<View::Name>& names, const std::string& id);
// The same for other objects, as a consequence of revision `cause`.
Payload remove_objects(const std::vector<Object>& objects, Revision cause, const std::string& id);
// Returns a request that removes the finalizer; nullopt if the object doesn't have it.
std::optional<Payload> remove_finalizer(const Object& object, std::string_view finalizer,
                                        const std::string& id);

// Creates an Event about a restore to that revision, and records it (kinds/backups/restores.h). It
// makes revisions jump at once, so that no client lists at a revision that it can't follow from.
// `lost_journal`: the loss of the journal has undone the later revisions.
Payload announce_restore(Revision last, bool lost_journal, int64_t unix_seconds,
                         const std::string& id);
// Returns a request for each object of a restored state whose credential has ended since. The
// requests' ids begin with `id`.
std::vector<Payload> remove_ended(const View& view, const credentials::EndedList& ended,
                                  const std::string& id);

}  // namespace kubus::store
