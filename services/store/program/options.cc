#include "services/store/program/options.h"

#include <algorithm>
#include <filesystem>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/credentials/ended.h"
#include "services/history/records/retention.h"

namespace kubus::store {
namespace {

constexpr int kMibBits = 20;
constexpr int64_t kMaxHours = 2'000'000;  // what fits a duration in nanoseconds

void declare_history(Options* options) {
  const StateOptions usual;
  options->number("keep-revisions", "N", "Newest revisions that are never compacted",
                  static_cast<int64_t>(usual.keep_revisions));
  options->number("keep-hours", "N", "Hours of history that are never compacted", 24)
      .range(0, INT64_MAX);
  options->number("keep-revisions-max", "N", "Most revisions to keep, whatever their age",
                  static_cast<int64_t>(usual.keep_revisions_max));
  options
      ->number("keep-mib", "N",
               "Most disk space for history, MiB, whatever its age; the newest revisions and "
               "existing objects always stay",
               4096)
      .range(0, INT64_MAX);
  options
      ->number("keep-changes-days", "N",
               "Days to keep changes by people and programs, and Problems; 0 removes them. Without "
               "this option none are added or expire",
               0)
      .range(0, kMaxHours / 24);
  options
      ->number("keep-changes-mib", "N", "Most disk space for these old changes, MiB",
               static_cast<int64_t>(usual.keep_changes_bytes >> kMibBits))
      .range(1, INT32_MAX);
  options->list("keep-kind", "KIND=TIME",
                "Keep past values of this kind for a shorter time, as in pods=6h; who changed what "
                "stays in the history");
}

bool has_fixed_number(const schema::KindInfo* builtin) {
  return builtin != nullptr && !schema::is_late_gateway_kind(*builtin);
}

Status read_ended_access(const OptionValues& given, StoreOptions* store) {
  if (!given.has("revocations")) return {};
  const std::string& path = given.text("revocations");
  store->ended_credentials =
      read_or_empty(std::filesystem::path(path).replace_filename(credentials::kEndedFile));
  if (!exists(path)) return {};
  auto text = read_file(path, Code::kBadRequest);
  if (!text) return text.error();
  store->revocations = *std::move(text);
  return {};
}

}  // namespace

void declare_options(Options* options) {
  const StoreOptions usual;
  options->text("state", "DIR", "Directory of the store's files").require();
  options->text("pod-cidr", "CIDR", "Address ranges of Pods, IPV4 or IPV4,IPV6",
                usual.ranges.pod_cidr);
  options->text("service-cidr", "CIDR", "The same for Services", usual.ranges.service_cidr);
  options->text("node-ports", "FIRST-LAST", "Ports for Services of type NodePort",
                usual.ranges.node_ports);
  options->list("own-port", "PORT", "Port of Kubus that no Service can get; can be repeated");
  options->text("ca-file", "FILE",
                "CA certificate of the cluster, PEM; published in each namespace");
  options->text("ca-key-file", "FILE",
                "Key of that certificate, PEM; signs approved CertificateSigningRequests");
  options->text("front-proxy-ca-file", "FILE",
                "CA by which aggregated servers recognize the gateways, PEM; published for them");
  options->number("api-port", "PORT", "Port of the gateways", usual.api_port).range(1, UINT16_MAX);
  options->text(
      "own-node", "NAME",
      "Name of this machine's node, \"\" for none. Others can then act only while they have "
      "a NodeCredential");
  options->text("api-address", "ADDRESS", "Address at which Pods reach the gateways");
  options->text("reserved-address", "ADDRESS", "Address for which no node gets a certificate");
  options->text("api-names", "NAME,…", "Further names of the API, to which no node can move");
  options->text("revocations", "FILE", "Revocations that count also if the state lacks them");
  options->text("login-groups-time", "TIME",
                "Time after a person's last login for which a provider's groups count for "
                "Subscriptions and Guards",
                duration_text(usual.login_groups_time));
  options->flag("ingress", "Create the classes of Kubus' own Ingress controller");
  options
      ->number("pod-eviction-seconds", "N",
               "Seconds for which Pods tolerate a lost node by default",
               StoreOptions().pod_eviction_seconds)
      .range(0, INT32_MAX);
  options->flag("cloud-provider",
                "Keep Pods from new nodes until a cloud provider has described their machine");
  options->flag("external-cloud", "That provider is a vendor's cloud controller");
  options->text(
      "service-account-key", "FILE",
      "P-256 or RSA key that signs service account tokens, PEM; without it there are no tokens");
  options->text("service-account-issuer", "URL", "Issuer in new tokens of service accounts");
  options->text("service-account-public-keys", "FILE",
                "Keys that verify those tokens, PEM: that key's, and during a rotation another");
  options->text("secrets-keys", "FILE",
                "Keys that encrypt Secrets on disk; keep the file apart from the state. Without it "
                "Secrets are stored in plain text");
  options->text("instance", "NAME", "Name of this store among several", usual.instance);
  options->text("member", "NAME",
                "Run as this member of a replicated store; with an empty directory, join it");
  options->text("api-down-file", "FILE", "While this file exists, the member lets another lead");
  declare_history(options);
  options->flag("audit-access", "Record reads of Secrets, exec, attach and port forwarding");
  options
      ->number("keep-audit-mib", "N", "Most memory and disk space for these records, MiB",
               static_cast<int64_t>(usual.accesses.bytes >> kMibBits))
      .range(1, 256);
  options->number("event-ttl-minutes", "N", "Lifetime of Events in minutes", 60)
      .range(1, INT32_MAX);
  options->number("most-events", "N", "Most Events to keep",
                  static_cast<int64_t>(usual.maintenance.max_events));
  options->number("map-gib", "N", "Address space reserved for the tables, GiB", 256)
      .range(1, 1 << 17);
}

namespace {

// Reads the file each time the store needs the keys: it may have a newer one.
std::function<Result<secrets::KeyRing>()> reader_of(const std::string& path) {
  return [path]() -> Result<secrets::KeyRing> {
    auto text = read_file(path, Code::kBadRequest);
    if (!text) return text.error();
    auto keys = secrets::KeyRing::parse(*text);
    if (!keys) return Error(keys.error().code, path + ", " + keys.error().message);
    if (keys->empty()) return Error(Code::kBadRequest, path + " has no keys");
    return keys;
  };
}

// Reads in the opposite order of writing, so that it sees each file's change with the earlier ones.
std::function<SigningFiles()> signing_files_of(const OptionValues& given) {
  return [proxy = given.text("front-proxy-ca-file"), ca = given.text("ca-file"),
          ca_key = given.text("ca-key-file"), verifying = given.text("service-account-public-keys"),
          signing = given.text("service-account-key")] {
    return SigningFiles{read_or_empty(proxy), read_or_empty(ca), read_or_empty(ca_key),
                        read_or_empty(verifying), read_or_empty(signing)};
  };
}

}  // namespace

uint64_t map_bytes(const OptionValues& given) {
  constexpr int kGibBits = 30;
  return static_cast<uint64_t>(given.number("map-gib")) << kGibBits;
}

Result<ProgramOptions> read_options(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  auto number = [&](const char* name) { return static_cast<uint64_t>(given.number(name)); };
  ProgramOptions out;
  out.state_directory = given.text("state");
  out.api_down_file = given.text("api-down-file");
  out.map_bytes = map_bytes(given);
  StoreOptions& store = out.store;
  store.cluster = ClusterName(program.credentials().cluster);
  store.instance = given.text("instance");
  store.ranges = {.service_cidr = given.text("service-cidr"),
                  .pod_cidr = given.text("pod-cidr"),
                  .node_ports = given.text("node-ports")};
  for (const std::string& port : given.list("own-port"))
    store.ranges.own_ports.insert(parse_integer<uint16_t>(port).value_or(0));
  store.api_port = static_cast<int>(given.number("api-port"));
  store.api_address = given.text("api-address");
  store.reserved_address = given.text("reserved-address");
  store.api_names = given.text("api-names");
  store.executor.outline_ahead = true;
  store.token_issuer = given.text("service-account-issuer");
  store.ingress = given.flag("ingress");
  store.pod_eviction_seconds = given.number("pod-eviction-seconds");
  store.accesses = {given.flag("audit-access"), number("keep-audit-mib") << kMibBits};
  auto login_time = parse_duration(given.text("login-groups-time"));
  if (!login_time) return Error(Code::kBadRequest, "--login-groups-time takes a time such as 12h");
  store.login_groups_time = *login_time;
  if (Status s = read_ended_access(given, &store); !s) return s.error();
  store.cloud_provider = given.flag("cloud-provider");
  store.external_cloud = given.flag("external-cloud");
  if (given.given("own-node")) store.own_node = given.text("own-node");
  store.maintenance = {.event_ttl = std::chrono::minutes(given.number("event-ttl-minutes")),
                       .max_events = number("most-events")};
  for (auto [name, content] :
       {std::pair("ca-file", &store.cluster_ca), std::pair("ca-key-file", &store.ca_key),
        std::pair("front-proxy-ca-file", &store.front_proxy_ca),
        std::pair("service-account-public-keys", &store.token_public_keys),
        std::pair("service-account-key", &store.token_key)}) {
    if (!given.has(name)) continue;
    auto text = read_file(given.text(name), Code::kBadRequest);
    if (!text) return text.error();
    *content = *std::move(text);
  }
  store.read_signing_files = signing_files_of(given);
  StateOptions& state = store.state;
  state.cluster_id = program.credentials().cluster;
  if (given.has("secrets-keys")) state.read_keys = reader_of(given.text("secrets-keys"));
  state.keep_revisions = number("keep-revisions");
  state.keep_revisions_max = number("keep-revisions-max");
  state.keep_time = std::chrono::hours(std::min(given.number("keep-hours"), kMaxHours));
  state.keep_bytes = std::min(number("keep-mib"), uint64_t{INT64_MAX} >> kMibBits) << kMibBits;
  state.keep_least_bytes = std::min(state.keep_least_bytes, state.keep_bytes / 2);
  if (given.given("keep-changes-days"))
    state.keep_changes = std::chrono::days(given.number("keep-changes-days"));
  state.keep_changes_bytes = number("keep-changes-mib") << kMibBits;
  for (const std::string& text : given.list("keep-kind")) {
    auto kept = archive::parse_kind_kept(text, schema::builtin_registry());
    if (!kept) return Error(kept.error().code, "--keep-kind " + kept.error().message);
    (has_fixed_number(kept->kind) ? state.keep_kinds[kept->kind->number]
                                  : state.keep_custom_kinds[kept->name]) = kept->time;
  }
  return out;
}

}  // namespace kubus::store
