// Behaviour of kinds beyond their schemas: defaults that depend on other fields, rules, allocation,
// and which fields an update can change. Kinds without own behaviour use the base class: metadata
// rules, and defaults and validation from the schema.
//
// The executor calls the free functions in the serial order of writes. Each runs all stages of its
// verb: mutate → default → validate → allocate. They change values only; their only side effects
// are claims of the Allocator, which are rolled back with the open transaction. Field ownership,
// resourceVersion, external admission and the write itself are up to the executor.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store::kinds {

namespace json = boost::json;
using schema::KindInfo;
using validation::FieldErrors;

// The current state, including the open transaction.
class Lookup {
 public:
  virtual ~Lookup() = default;
  virtual std::optional<Object> get(const ObjectKey& key) const = 0;
  // All objects of a cluster-scoped kind, by name. For kinds with few objects.
  virtual std::vector<Object> all(const KindInfo& kind) const = 0;
  // The objects of a kind in a namespace, by name.
  virtual std::vector<Object> in(const KindInfo& kind, std::string_view ns) const = 0;
};

// Allocates numbers and addresses that only one object can hold. A claim lasts until it is released
// or its transaction is rolled back. Default ranges: 10.96.0.0/16 for Services, node ports
// 30000–32767, 10.244.0.0/16 in /24 for nodes.
class Allocator {
 public:
  enum class Outcome : uint8_t { kOk, kTaken, kOutOfRange, kExhausted };
  virtual ~Allocator() = default;
  // Claims `*address`, or any free address of the family if it is empty, and stores it there.
  virtual Outcome claim_cluster_ip(ip::Family family, std::string* address) = 0;
  virtual void release_cluster_ip(std::string_view address) = 0;
  // Claims `*port`, or any free port if it is 0. TCP and UDP of one Service can share a number:
  // then the caller claims it once.
  virtual Outcome claim_node_port(int32_t* port) = 0;
  virtual void release_node_port(int32_t port) = 0;
  virtual Outcome claim_pod_cidr(ip::Family family, std::string* cidr) = 0;
  virtual void release_pod_cidr(std::string_view cidr) = 0;
  // "10.96.0.0/16"; "" if the cluster has no addresses of the family.
  virtual std::string cluster_ip_range(ip::Family family) const = 0;
  virtual std::string node_port_range() const = 0;  // "30000-32767"
};

class KindBehaviour;

struct Context {
  const KindInfo& kind;
  std::string_view ns;           // from the request; "" for cluster-scoped kinds
  std::string_view name;         // from the request (update); "" on create
  int64_t now_unix_seconds = 0;  // the batch's time
  std::string_view actor;        // "admin", "kubelet:n1"
  const Lookup& lookup;
  Allocator& allocator;
  bus::Random& random;
  const schema::Registry& kinds;
  std::string_view cluster_ca = "";          // PEM; "" : none
  const wire::Identity* identity = nullptr;  // the user for whom the actor speaks; null: nobody
  std::string_view cluster_ca_key = "";      // PEM; "" : no certificates can be signed
  bool cloud_provider = false;               // whether one describes the machines of new nodes
  int64_t pod_eviction_seconds = 300;        // of the tolerations that Pods get by default
  const KindBehaviour* behaviour = nullptr;  // replaces that of the kind
};

// Values must be in codec's canonical form (from_value, then to_value), without apiVersion and
// kind. Results are in the working form: another from_value makes them canonical.

// Prepares a new object for storing, in place: metadata (namespace, generateName, uid,
// creationTimestamp, generation), defaults, rules, allocation. Returns kBadRequest if the object
// names another namespace than the request, kNotFound if its namespace doesn't exist, kForbidden if
// the namespace is terminating or a ServiceAccount is missing, kInvalid with causes if it breaks
// rules. The executor rejects names that are in use.
Status admit_create(Context& ctx, json::object& object);

// Prepares an update of the main resource, in place. Server-managed metadata and the status keep
// their values; the generation grows if the spec changes. `after` may lack a name and uid. Returns
// kBadRequest if the name differs, kInvalid if rules are broken or immutable fields differ. The
// executor checks uid and resourceVersion.
Status admit_update(Context& ctx, const json::object& before, json::object& after);

// Prepares an object for the reviewers of phase Mutate, in place: its namespace, the metadata that
// clients can't set, and defaults. With `mutate`, also the built-in changes that depend on other
// objects, such as the token of a Pod. A new object has no uid and no generated name yet.
Status prepare_review(Context& ctx, const json::object* before, json::object& object, bool mutate);

// The same as admit_update() for subresource ephemeralcontainers of a Pod: containers can only be
// added.
Status admit_ephemeral_containers(Context& ctx, const json::object& before, json::object& after);

// Returns a text for each part of a valid object that was probably not meant. `before` is null for
// a new object.
std::vector<std::string> warnings(const KindInfo& kind, const json::object* before,
                                  const json::object& after);

// The same for subresource status: only the status and labels, annotations and finalizers change.
// `after` holds metadata and status alone, so that a large spec costs nothing.
Status admit_status(Context& ctx, const json::object& before, json::object& after);

// The same without limits on which parts of the status change; for other subresources.
Status admit_whole_status(Context& ctx, const json::object& before, json::object& after);

// The same for subresource approval of a CertificateSigningRequest: only its conditions Approved
// and Denied change.
Status admit_approval(Context& ctx, const json::object& before, json::object& after);

// The same for subresource finalize of a Namespace: only spec.finalizers changes.
Status admit_finalize(const json::object& before, json::object& after);

// Returns kInvalid if replacing an object of this kind requires metadata.resourceVersion and
// `object` has none.
Status check_revision_given(const KindInfo& kind, const json::object& object);

// Returns kForbidden in Kubernetes' wording: `pods "web" is forbidden: WHY`.
Error forbidden(const KindInfo& kind, std::string_view name, std::string_view why);
Error forbidden(const KindInfo& kind, const json::object& object, std::string_view why);

// Fills the defaults of the kind, including those that depend on other fields.
void fill_defaults(const KindInfo& kind, json::object& object);

// Called when a delete must wait, after the executor has set deletionTimestamp: sets the phase of a
// Namespace.
void begin_delete(const KindInfo& kind, json::object& object);

// Whether no finalizer blocks the removal of a terminating object, including the finalizers of a
// Namespace's spec. Ignores the grace period.
bool removable(const KindInfo& kind, const json::object& object);

// Releases the claims of an object. Call when it is removed.
void release(Context& ctx, const json::object& object);

// Returns subresource scale as autoscaling/v1 Scale; kNotFound if the kind has none.
Result<json::object> scale_of(const KindInfo& kind, const json::object& object);
// Writes the scale's spec.replicas into the object. The executor then continues as for an update.
Status set_scale(const KindInfo& kind, const json::object& scale, json::object& object);

// Binds a Pod: sets spec.nodeName, the PodScheduled condition and the binding's annotations and
// labels, and clears status.nominatedNodeName. Returns kConflict if the Pod is bound or
// terminating, kInvalid if the binding has no target name.
Status bind(Context& ctx, const json::object& binding, json::object& pod);

// Returns the grace period of a delete in seconds: the requested one, or by default that of the
// kind. 0 removes the object immediately. The default for Pods is terminationGracePeriodSeconds, or
// 0 if the Pod is not bound or has finished.
int64_t grace_period(const KindInfo& kind, const json::object& object,
                     std::optional<int64_t> asked);

// Returns the objects that the node of a Pod must follow: its ConfigMaps, Secrets, ServiceAccount
// and claims.
std::vector<ObjectKey> references(const KindInfo& kind, const json::object& object);

// Returns the objects to create in the same transaction as `object`, in the form in which a client
// would post them. For a Namespace: ServiceAccount "default" and, if the cluster has an authority,
// ConfigMap "kube-root-ca.crt". Pods need both.
struct Companion {
  const KindInfo* kind;
  std::string ns;
  json::object object;
};
std::vector<Companion> companions(const KindInfo& kind, const json::object& object,
                                  bool has_authority);

// The ConfigMap that publishes the cluster's authority. Its content can't be changed.
inline constexpr std::string_view kAuthorityMap = "kube-root-ca.crt";

// The hooks of one kind, in the order in which the functions above call them.
class KindBehaviour {
 public:
  virtual ~KindBehaviour() = default;
  // Clears fields that clients can't set and fills those that the server always sets.
  virtual void prepare_create(Context& ctx, json::object& object) const;
  virtual void prepare_update(Context& ctx, const json::object& before, json::object& after) const;
  // The same for subresource status, before default_status.
  virtual void prepare_status(Context& ctx, const json::object& before, json::object& after) const;
  // Fills defaults that depend on other fields, before the schema's defaults are filled.
  virtual void default_before(json::object& object) const;
  // Fills defaults that depend on the schema's defaults.
  virtual void default_after(json::object& object) const;
  virtual void default_status(json::object& object) const;
  // Rejects a new object for reasons outside of it, such as a missing ServiceAccount (kForbidden).
  virtual Status admit(Context& ctx, json::object& object) const;
  // The same for an update of the main resource.
  virtual Status admit_change(Context& ctx, const json::object& before, json::object& after) const;
  // Checks the rules that schema attributes can't express. `before` is null on create.
  virtual void validate(const json::object* before, const json::object& object,
                        FieldErrors* errors) const;
  // `after` holds metadata and status alone.
  virtual void validate_status(const json::object& before, const json::object& after,
                               FieldErrors* errors) const;
  // Rejects a valid object because of limits and rules of its namespace (kForbidden). `before` is
  // null on create.
  virtual Status approve(Context& ctx, const json::object* before,
                         const json::object& object) const;
  // Claims and releases numbers and addresses. `before` is null on create. Only called if all rules
  // hold; reports values that are taken or out of range.
  virtual void allocate(Context& ctx, const json::object* before, json::object& object,
                        FieldErrors* errors) const;
  virtual void release(Context& ctx, const json::object& object) const;
  // Appends to the result of warnings(). `before` is null on create.
  virtual void warn(const json::object* before, const json::object& object,
                    std::vector<std::string>* warnings) const;
  // Returns the rule that the name breaks, or "". By default, names are DNS subdomains.
  virtual std::string check_name(std::string_view name) const;
  // Whether a definition gives the schema. Then the hooks fill all defaults and check all rules.
  virtual bool is_custom() const { return false; }
  // Whether a client that replaces an object must send its resourceVersion.
  virtual bool requires_revision() const { return false; }
  // Whether the kind counts generations, and whether a change increments the generation.
  virtual bool has_generation() const { return false; }
  virtual bool moves_generation(const json::object& before, const json::object& after) const;
  // Whether a broken schema rule is reported. `before` is null on create.
  virtual bool reports(const json::object* before, const Cause& cause) const;
  // Changes the cause of a broken schema rule to the field and reason that clients expect.
  virtual void restate(Cause*) const {}
};

// Returns the behaviour of a kind; the base class if the kind has none of its own.
const KindBehaviour& behaviour(const KindInfo& kind);
inline const KindBehaviour& behaviour(const Context& ctx) {
  return ctx.behaviour != nullptr ? *ctx.behaviour : behaviour(ctx.kind);
}

// Registers `Class` as the behaviour of a kind: KUBUS_KIND("apps", Deployment, Deployment);
// It must be on a line of its own: the build collects these lines from the files of this folder.
#define KUBUS_KIND(group, Kind, Class)          \
  const KindBehaviour& behaviour_of_##Class() { \
    static const Class kBehaviour;              \
    return kBehaviour;                          \
  }                                             \
  static_assert(true, group #Kind)

}  // namespace kubus::store::kinds
