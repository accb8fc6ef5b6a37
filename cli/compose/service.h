// A service while it is translated, and the functions that translate its fields. Private to this
// folder.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/compose/project.h"
#include "cli/compose/translate.h"

namespace kubus::cli::compose {

inline constexpr const char* kDomainField = "x-kubus-domain";
inline constexpr const char* kScheduleField = "x-kubus-schedule";

// Whether a Pod's successor can get its unnamed volumes.
enum class Replicas : uint8_t {
  kNumbered,
  kUnnumbered,  // of a DaemonSet or a parallel Job
  kOneOff,      // of `run` or a schedule: each Pod starts afresh, as in Docker
};

struct Service {
  const Project& project;
  Report& report;
  const Node& node;
  std::string name;  // of its objects

  boost::json::object container = {}, pod = {};  // a Container and a PodSpec
  boost::json::array volumes = {}, mounts = {}, ports = {};
  boost::json::object annotations = {};
  std::map<std::string, std::string> environment = {};
  std::vector<std::string> aliases = {};  // further DNS names
  std::vector<PublishedPort> published = {};
  bool writes = false;  // to files that outlive its Pods
  std::optional<Build> build = {};
  std::vector<MachinePath> paths = {};
  std::set<std::string> secret_names = {};  // of `environment`: the files don't have their values
  std::set<std::pair<int64_t, std::string>> exposed = {};  // ports and their protocols
  std::map<std::string, int64_t> domains = {};             // with the container's ports
  std::vector<Service> guests = {};                        // as in Workload
  boost::json::array objects = {};                         // its Secrets and claims
  std::set<ContainerPath> disposable = {};
  Replicas replicas = Replicas::kNumbered;

  Format format() const { return format_of(project, name); }
  const boost::json::object& running() const { return running_workload(project, name); }
  // Whether `up` creates it now, and so should say how it differs from Docker.
  bool is_new() const {
    return format() >= Format::kLikeDocker && running().empty() && project.facts.one_off.empty();
  }
  // Returns what its image declares; nullptr: that is unknown, or its format ignores it.
  const boost::json::object* image_config() const;
  void add_alias(const Node& at, const std::string& alias);
  // Adds a value to an annotation that is a list.
  void annotate(const char* key, const std::string& value);
  // Reports an error unless `broken_rule`, the result of one of the API's checks, is empty.
  bool check(const Node& at, const std::string& what, const std::string& broken_rule);

  // Returns the object at that path of `in`, created if it is missing.
  static boost::json::object& part(boost::json::object& in, std::string_view name) {
    boost::json::value& value = in[name];
    return value.is_object() ? value.as_object() : value.emplace_object();
  }
};

// A field of a service. Without a function it has no effect: `reason` says why, and "" that nobody
// misses it.
struct Field {
  std::string_view name;
  void (*translate)(Service& service, const Node& value) = nullptr;
  std::string_view reason = {};
};

// The fields of each topic, in the order in which they are translated.
const std::vector<Field>& container_fields();
const std::vector<Field>& storage_fields();
const std::vector<Field>& network_fields();

// The fields that translate.cc reads, because they decide about the workload.
void set_resources(Service& service, const Node& resources);
void set_build(Service& service, const Node& build);
void set_platform(Service& service, const Node& platform);  // after set_build()

void set_healthcheck(Service& s, const Node& v);
void set_disposable(Service& s, const Node& paths);
// Gives the service its chosen image, and that image's volumes and healthcheck.
void apply_image(Service& s);
// containerd 1.6 gives the image's user its further groups only if the Pod names that user.
void name_user_of_image(Service& s);
std::set<std::pair<int64_t, std::string>> ports_of_image(const Service& s);
// Returns the spec of the CronJob that runs the Job with this spec.
boost::json::object scheduled_spec(Service& s, boost::json::object job);

boost::json::object labels_of(const Project& project, const std::string& service);
// Returns a manifest with the service's labels and no spec.
boost::json::object object_of(const Service& service, const char* api_version, const char* kind,
                              const std::string& name);
void translate_fields(Service& service);

// Puts `environment` into the container of `service`, and adds the Secret with the values of its
// variables to `host`, in whose Pod it runs.
void set_variables(Service& service, Service& host);

// Translates the services that share the network of `host`, as its guests.
void add_guests(Service& host);
// Puts the containers of the service and its guests into its Pod.
void set_containers(Service& host);

void set_domains(Service& service, const Node& value);
// Adds the Ingress of the service's domains, and its Service.
void add_ingress(const Service& service, boost::json::array* out);
// Lets a new Pod get requests once it listens, and an old one end after its last. Returns false
// unless the service has a domain, or `start-first` and one exposed port.
bool prepare_handover(Service& service, bool overlaps);

// Whether the service's names lead to an address that outlives its Pods.
bool has_fixed_address(const Service& service);
// Adds a Service for each name of the service. Names that no Service can have, or that another
// service has too, are listed in an annotation. `owners`: the service of each Service.
void add_names(const Service& service, std::map<std::string, std::string>* owners,
               boost::json::array* out);

// Whether a definition has `external: true`, or the older `external: {name: …}`.
bool is_external(const Node& definition);
// Whether the volume is a claim, and not what its `driver_opts` name.
bool is_claim(const Node& definition);
// Returns the claim of the volume with this key.
std::string claim_name(const Project& project, const Node& definition, const std::string& key);
// Whether the service has only `internal` networks, or none.
bool is_internal(const Project& project, const Node& service);
// Returns the policy that separates the service from other networks; nullopt: it needs none.
std::optional<boost::json::object> network_policy(const Service& service);

// Returns the manifests of the project's volumes, and of the configs and secrets that services use.
// Adds the names of the volumes that are no claims to `unclaimed`.
boost::json::array storage_objects(const Project& project, Report* report,
                                   std::set<std::string>* unclaimed);

}  // namespace kubus::cli::compose
