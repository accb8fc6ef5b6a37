#include "services/history/explanation/cause/dependencies.h"
#include "services/history/undo/step.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/policy/confined.h"
#include "services/history/explanation/place/call_graph.h"
#include "services/history/explanation/place/named_peers.h"
#include "services/history/explanation/record/acts.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

constexpr size_t kMaxPeers = 8, kMaxHops = 3;
constexpr int64_t kNoticeSeconds = 90;  // for a caller to fail after its backend
constexpr int64_t kRecently = 600 * kSecond;

// Returns the Pod's claim that the errors are about. A path without a root is taken to be in it.
std::optional<ObjectKey> claim_meant_by(const std::string& errors, const Object& pod) {
  constexpr const char* kRoots[] = {" /", "\"/", "'/"};
  auto mounts = unrecorded_mounts_of(pod);
  for (const auto& [path, claim] : mounts) {
    if (!claim.empty() &&
        (mentions(errors, path) || (mounts.size() == 1 && !has_any(errors, kRoots))))
      return ObjectKey{&schema::builtin_kind("", "persistentvolumeclaims"), std::string(pod.ns()),
                       claim};
  }
  return std::nullopt;
}

struct Peer {
  Object service;          // its last version, if it is deleted
  bool addressed = false;  // the error names it
  bool external = false;   // it has no selector
};

class Trail {
 public:
  Trail(Reader& reader, const Case& problem, const Clues& clues, const Witness* witness,
        uint64_t created)
      : reader_(reader),
        problem_(problem),
        clues_(clues),
        broke_(witness != nullptr && witness->failed != 0),
        period_{created, witness != nullptr ? witness->started : created},
        onset_ns_(broke_ ? witness->failed_ns : problem.finding.start * kSecond) {
    auto before = broke_ ? inquiry::revision_of(reader, {0, onset_ns_ - kNoticeSeconds * kSecond})
                         : Revision();
    if (before) period_.last = std::max(period_.last, before->value());
    auto onset = inquiry::revision_of(reader, {0, onset_ns_});
    if (onset) period_.onset = onset->value();
  }

  Dependencies run() && {
    bool by_api = has_phrase(clues_.errors, phrase::kForbiddenUser);
    if (clues_.no_space) out_.full_claim = claim_meant_by(clues_.errors, problem_.finding.pod);
    if (!by_api && !out_.full_claim) visit(problem_, 1);
    if (by_api || (clues_.symptom == Symptom::kRejected && out_.backends.empty()))
      decide(permission_check(reader_, problem_, period_),
             by_api ? Strength::kProven : Strength::kPlausible);
    suspect_acts();
    return std::move(out_);
  }

 private:
  std::string name(const ObjectKey& key) const {
    return inquiry::own_name(key, problem_.finding.subject.ns);
  }

  std::vector<Peer> peers_of(const Case& caller, const std::string& configuration) {
    std::string ns(caller.workload.ns());
    std::set<std::string> said = possible_hosts_in(clues_.errors), words = words_of(configuration);
    words.insert(said.begin(), said.end());
    std::vector<Peer> out;
    for (const auto& entry : services_around(reader_, period_, ns, words)) {
      const Object& service = entry.second;
      json::object spec = object_in(json_of(service), "spec");
      auto is_host = [&](const std::string& word) { return is_host_of(service, spec, ns, word); };
      const auto selects = selection_of(service);
      if (std::ranges::none_of(words, is_host) || selects(caller.finding.pod) ||
          selects(problem_.finding.pod))
        continue;
      if (seen_.size() == kMaxPeers || !seen_.insert(service.key()).second) continue;
      bool external = object_in(spec, "selector").empty();
      // The address of a headless Service is that of a Pod.
      bool addressed =
          std::ranges::any_of(said, is_host) ||
          (!external && text_in(spec, "clusterIP") == "None" && ip::parse_address(clues_.address) &&
           !mentions(configuration, clues_.address));
      out.push_back({service, addressed, external});
    }
    return out;
  }

  void visit(const Case& caller, size_t hops) {
    std::string configuration = configuration_of(reader_, caller.finding.pod);
    std::vector<Peer> peers = peers_of(caller, configuration);
    bool any_addressed = std::ranges::any_of(peers, &Peer::addressed);
    std::string address = hops == 1 && !any_addressed && clues_.of_peer() ? clues_.address : "";
    // An address that the configuration lacks may be an earlier one of a Service.
    bool elsewhere =
        !address.empty() && (mentions(configuration, address) || !ip::parse_address(address));
    if (any_addressed || elsewhere)
      std::erase_if(peers, [](const Peer& peer) { return !peer.addressed; });
    for (const Peer& peer : peers) visit_peer(caller, peer, hops);
    if (hops == 1 && clues_.of_peer()) note_confinement(caller, configuration, peers);
    if (hops == 1) {
      std::vector<std::string> hosts = addresses_in(configuration);
      std::erase_if(hosts,
                    [](const std::string& host) { return has_phrase(host, kServiceDomain); });
      out_.only_inside = any_addressed || hosts.empty();
      for (const Peer& peer : peers) hosts.emplace_back(peer.service.name());
      hosts_ = std::move(hosts);
      if (!hosts_.empty() && !clues_.refused && !clues_.unresolved) suspect_more_clients();
    }
    bool all_external = std::ranges::all_of(peers, &Peer::external);
    if (!all_external || (hops > 1 && peers.empty())) return;
    if (std::vector<std::string> all = addresses_in(configuration);
        address.empty() && all.size() == 1)
      address = all[0];
    if (peers.empty() && may_be_blocked()) {
      decide(egress_check(reader_, caller.workload.key(), address, clues_.port, period_),
             clues_.symptom == Symptom::kUnreachable ? Strength::kFits : Strength::kDiffers);
    }
    if (!clues_.of_peer() || hops > 1 || !out_.confinement.empty()) return;
    if (!peers.empty() && peers[0].service.name() != "kubernetes") {
      out_.outside = fmt::format("A request fails, and {} leads to an address outside the cluster.",
                                 name(peers[0].service.key()));
    } else if (peers.empty() && !address.empty() && !has_phrase(address, kServiceDomain)) {
      out_.outside = fmt::format(
          "A request fails, and {} belongs to none of the Services that it names.", address);
    }
  }

  // Few readers can see the range of Services, so the namespace's own ones stand for it.
  bool is_among_cluster_ips(const Case& caller, const std::string& text) {
    constexpr int kUsualBits = 16;
    const auto address = ip::parse_address(text);
    if (!address) return false;
    const std::string ns(caller.workload.ns());
    return std::ranges::any_of(
        reader_.list(schema::builtin_kind("", "services"), ns, "", 0), [&](const Object& service) {
          const auto own = ip::parse_address(service.field("spec.clusterIP").value_or(""));
          return own && ip::network_of(*own, kUsualBits).contains(*address);
        });
  }

  // The reader may have no right to see the Service, so its full name counts too.
  void note_confinement(const Case& caller, const std::string& configuration,
                        const std::vector<Peer>& peers) {
    std::set<ObjectKey> services;
    for (const Peer& peer : peers) services.insert(peer.service.key());
    if (std::ranges::none_of(peers, &Peer::addressed)) {
      const bool names_service = is_among_cluster_ips(caller, clues_.address);
      for (const std::string& word : words_of(clues_.errors + " " + configuration)) {
        auto service = policy::service_of_host(word);
        // NAME.NAMESPACE looks like any other host, except by its address.
        if (!service && names_service && std::ranges::count(word, '.') == 1 &&
            mentions(clues_.errors, word))
          service = policy::service_of_host(word + ".svc");
        if (service && services.size() < kMaxPeers) services.insert(*service);
      }
    }
    for (const ObjectKey& service : services) {
      if (out_.confinement.empty())
        out_.confinement = confinement_note(reader_, caller.workload.key(), service);
    }
  }

  // A policy drops packets, so a peer that answers or refuses was reached.
  bool may_be_blocked() const {
    return clues_.symptom == Symptom::kOther || clues_.symptom == Symptom::kNamesPeer ||
           (clues_.symptom == Symptom::kUnreachable && !clues_.refused);
  }

  std::vector<Object> slices_of(const Object& service, Revision at = {}) {
    return reader_.list(
        schema::builtin_kind("discovery.k8s.io", "endpointslices"), std::string(service.ns()),
        fmt::format("kubernetes.io/service-name={}", service.name()), kMaxPeers, at);
  }

  // Returns the first address and port behind a Service.
  std::pair<std::string, int> endpoint_of(const Object& service) {
    for (const Object& slice : slices_of(service)) {
      json::object whole = json_of(slice);
      const json::array &ports = array_in(whole, "ports"),
                        &endpoints = array_in(whole, "endpoints");
      if (ports.empty() || endpoints.empty() || array_in(endpoints[0], "addresses").empty())
        continue;
      return {bare_text(array_in(endpoints[0], "addresses")[0]),
              static_cast<int>(number_in(ports[0], "port"))};
    }
    return {};
  }

  // Returns how strongly a fault on the way to the peer explains the failure.
  Strength link_to(const Peer& peer, size_t hops) const {
    bool answered = clues_.symptom == Symptom::kRejected ||
                    (clues_.symptom == Symptom::kBadAnswer && hops == 1);
    if (peer.addressed)
      return clues_.symptom == Symptom::kUnreachable ? Strength::kProven : Strength::kNamed;
    if (answered || clues_.symptom == Symptom::kMachine) return Strength::kOpen;
    if (broke_ || (clues_.of_peer() && hops > 1)) return Strength::kNamed;
    bool waits = problem_.finding.reason == diagnosis::Reason::kInitWaiting;
    return waits || clues_.of_peer() || !clues_.has_output ? Strength::kDiffers : Strength::kOpen;
  }

  void visit_peer(const Case& caller, const Peer& peer, size_t hops) {
    ObjectKey key = peer.service.key();
    if (!peer.addressed && (is_client(caller, key) || only_name_each_other(caller, key))) return;
    Strength link = link_to(peer, hops);
    if (decide(service_check(reader_, key, caller.workload.key(), period_), link)) return;
    suspect_redirections(peer);
    if (peer.external) {
      const auto [address, port] = endpoint_of(peer.service);
      if (may_be_blocked())
        decide(egress_check(reader_, caller.workload.key(), address, port, period_), link);
      return;
    }
    auto last = last_backend_of(reader_, key);
    Object backend = last ? reader_.get(whole_of(reader_, last->pod)) : Object();
    if (!last && clues_.has_output && !clues_.of_peer()) return;  // it has never been needed
    // Compose gives a migration a Service too, but a Job that has ended is no backend.
    if (backend && !peer.addressed && backend.kind().builtin_resource() == "jobs" &&
        undo::has_finished(backend.kind(), json_of(backend)))
      return;
    auto finding = reader_.diagnose(backend ? backend.key() : key, true);
    bool in_time =
        finding && (peer.addressed || finding->start <= onset_ns_ / kSecond + kNoticeSeconds);
    if (in_time && (peer.addressed || may_call(caller, key)) && !finding->working_pod &&
        (broke_ || link >= Strength::kDiffers) && !out_.failing) {
      out_.failing = finding;
    } else if (backend) {
      Case inner{{}, backend, kCrash, problem_.clues};
      inner.finding.subject = backend.key();
      inner.finding.pod = last->pod;
      if (hops == 1) out_.backends.push_back(backend.key());
      if (clues_.no_space && !out_.full_claim)
        out_.full_claim = claim_meant_by(clues_.errors, last->pod);
      check_certificates(last->pod);
      suspect_inputs(inner, peer);
      if (hops < kMaxHops && clues_.symptom != Symptom::kRejected) visit(inner, hops + 1);
    }
  }

  // A database's user is often called after the application, whose Service then looks like a peer.
  bool may_call(const Case& caller, const ObjectKey& service) {
    if (!broke_) return true;
    const Hops hops = graph_.hops_from(caller.workload.key());
    auto may_lead_there = [&](const Hop* hop) { return !hop->service || hop->service == service; };
    return !graph_.measures() || !graph_.unchecked().empty() ||
           std::ranges::any_of(hops, may_lead_there);
  }

  // Whether the measured calls go only in the other direction.
  bool is_client(const Case& callee, const ObjectKey& service) {
    if (may_call(callee, service)) return false;
    for (const ObjectKey& workload : graph_.workloads_behind(service)) {
      for (const Hop* hop : graph_.hops_from(workload)) {
        if (graph_.workloads_behind(hop->service).contains(callee.workload.key())) return true;
      }
    }
    return false;
  }

  // Two programs that name each other have no known direction until a call or an error shows it.
  bool only_name_each_other(const Case& caller, const ObjectKey& service) {
    if (broke_ || clues_.of_peer() ||
        std::ranges::count(graph_.hops_from(caller.workload.key()), service, &Hop::service) > 0)
      return false;
    auto leads_back = [&](const ObjectKey& key) {
      return selection_of(reader_.get(key))(caller.finding.pod);
    };
    return std::ranges::any_of(graph_.workloads_behind(service), [&](const ObjectKey& key) {
      const Object workload = reader_.get(key);
      return workload && std::ranges::any_of(services_called_by(reader_, workload), leads_back);
    });
  }

  // A backend stays ready when its certificate expires.
  void check_certificates(const Object& pod) {
    for (const references::Reference& one : named_of(pod, "secrets")) {
      if (one.use != references::Use::kFiles || out_.failing) continue;
      auto finding = reader_.diagnose(one.target, true);
      if (finding && finding->reason == diagnosis::Reason::kCertificateExpired &&
          (broke_ ? std::abs(onset_ns_ / kSecond - finding->start) <= kNoticeSeconds
                  : clues_.symptom == Symptom::kRejected))
        out_.failing = finding;
    }
  }

  bool shares_peer(const Object& holder) {
    std::string configuration = configuration_of(reader_, holder);
    return std::ranges::any_of(hosts_,
                               [&](const auto& host) { return mentions(configuration, host); });
  }

  bool shares_claim(const Object& job) const {
    if (!problem_.finding.pod) return false;
    const auto own = named_of(problem_.finding.pod, "persistentvolumeclaims");
    return std::ranges::any_of(named_of(job, "persistentvolumeclaims"), [&](const auto& one) {
      return std::ranges::count(own, one.target, &references::Reference::target) > 0;
    });
  }

  // Nothing measures the load on a peer, so its new clients are mostly only candidates.
  void suspect_more_clients() {
    constexpr uint32_t kMaxClients = 50;
    for (const Object& client : reader_.list(schema::builtin_kind("apps", "deployments"),
                                             problem_.finding.subject.ns, "", kMaxClients)) {
      if (clues_.of_bug || client.revision().value() <= period_.last || !shares_peer(client))
        continue;
      for (Change& change : changes_after(reader_, {client.key()}, period_.last)) {
        std::erase_if(change.fields, [&](const inquiry::FieldChange& field) {
          return field.path != "spec.replicas" || !field.before ||
                 *field.before == value_in(object_in(json_of(client), "spec"), "replicas") ||
                 weight_of(client.kind(), field, kAdmission) == 0;
        });
        if (change.fields.empty() || change.by_cluster || change.time_ns < onset_ns_ - kRecently)
          continue;
        change.evidence = "It added clients of the same peer.";
        if (clues_.crowded) change.evidence += " The error reports too many of them.";
        out_.suspects.push_back(
            {.change = std::move(change),
             .strength = clues_.crowded ? Strength::kNamed : Strength::kPlausible});
      }
    }
  }

  void suspect_acts() {
    const ObjectKey own = problem_.workload.key();
    std::string known = own.ns + " " + configuration_of(reader_, problem_.finding.pod);
    for (Change& act : acts_between(reader_, own.ns, onset_ns_ - kRecently, onset_ns_ + kSecond)) {
      Object place = act.object == own ? Object() : last_version_of(reader_, act.object);
      if (!place) continue;
      bool reaches =
          shares_peer(place) || std::ranges::count(out_.backends, whole_of(reader_, place)) > 0;
      bool at_once = broke_ && act.time_ns >= onset_ns_ - kNoticeSeconds * kSecond;
      Suspect one = reaches ? weigh_act(act, clues_, known, at_once) : Suspect{act};
      if (!reaches && place.kind().builtin_resource() == "jobs" && shares_claim(place)) {
        one.strength = Strength::kPlausible;
        one.change.evidence = "It had access to a volume of the Pods before they failed.";
      }
      out_.acts.push_back(std::move(one));
    }
  }

  // The check may pass only since the last failure, as after an undo. Sets `repair` to that change.
  Repetition repeat_before_repair(const Check& check, std::optional<Change>* repair) {
    int64_t failed = last_attempt_of(problem_.finding, reader_.now_ns() / kSecond).failed;
    std::vector<Change> changes = changes_after(reader_, check.inputs, period_.first);
    std::ranges::sort(changes, {}, &Change::revision);
    Scene then(reader_);
    while (!changes.empty() && changes.back().time_ns / kSecond >= failed &&
           then.revert(changes.back())) {
      *repair = changes.back();
      changes.pop_back();
      if (Repetition result = repeat(then, check, changes); result.fails) return result;
    }
    return {};
  }

  // Returns whether a change has made the check fail.
  bool decide(const Check& check, Strength strength) {
    Repetition result = repeat(reader_, check, {});
    if (result.fails)
      result = repeat(reader_, check, changes_after(reader_, check.inputs, period_.first));
    if (result.known) out_.checked.push_back(check.name);
    std::optional<Change> repair;
    if (result.known && !result.fails) result = repeat_before_repair(check, &repair);
    if (!result.breach) return false;
    Suspect one = suspect_of(problem_, check, result);
    one.reversal = repair;
    // A Pod has worked since, so it may not need this at all.
    bool old = one.change.revision <= period_.last;
    one.strength = !old                            ? strength
                   : strength == Strength::kProven ? Strength::kFits
                                                   : Strength::kOpen;
    out_.suspects.push_back(std::move(one));
    return true;
  }

  // No status shows whether anything listens where a Service sends its traffic.
  void suspect_redirections(const Peer& peer) {
    std::vector<ObjectKey> keys{peer.service.key()};
    if (peer.external) {
      keys.push_back({&schema::builtin_kind("", "endpoints"), keys[0].ns, keys[0].name});
      for (const Object& slice : slices_of(peer.service, Revision(period_.last)))
        keys.push_back(slice.key());
    }
    for (Change& change : changes_after(reader_, keys, period_.last)) {
      Object object = reader_.get(change.object);
      inquiry::Fields now = object ? inquiry::fields_of(object) : inquiry::Fields();
      std::erase_if(change.fields, [&](const inquiry::FieldChange& field) {
        constexpr const char* kWays[] = {"].targetport", "].port",    "spec.selector",
                                         "externalname", "addresses", "internaltrafficpolicy"};
        auto present = now.find(field.path);
        bool in_force = present == now.end() ? !field.after : present->second == field.after;
        return !has_any(field.path, kWays) || !field.before || !in_force ||
               had_value(change.object, field);
      });
      bool gone = change.type == Change::Type::kDeleted && !object;
      if (change.by_cluster) continue;
      if (change.fields.empty() && !gone) {
        if (change.type != Change::Type::kCreated || !peer.addressed) continue;
        change.evidence = "The error has the address of this new Service.";
        // New Pods get it in a variable, which a program can take for its own.
        const bool is_variable = !clues_.of_peer() && clues_.as_in_service_variable;
        out_.suspects.push_back({.change = std::move(change),
                                 .strength = is_variable ? Strength::kNamed : Strength::kPlausible,
                                 .hints = {Hint::kNewPodsFail}});
        continue;
      }
      change.evidence =
          fmt::format("It changed where {} leads, which the Pods call. They worked before.",
                      name(peer.service.key()));
      Suspect one{std::move(change)};
      one.replaces = one.change.type == Change::Type::kCreated;
      one.strength =
          peer.addressed || (clues_.of_peer() && broke_) ? Strength::kNamed : Strength::kDiffers;
      out_.suspects.push_back(std::move(one));
    }
  }

  // Whether the field had its new value when the caller worked.
  bool had_value(const ObjectKey& key, const inquiry::FieldChange& field) {
    Object then = period_.last != 0 ? reader_.get(key, Revision(period_.last)) : Object();
    return then && inquiry::fields_of(then)[field.path] == field.after.value_or(nullptr);
  }

  // A backend that looks healthy can still have changed what it accepts or answers.
  void suspect_inputs(const Case& backend, const Peer& peer) {
    if (period_.last == 0) return;
    ObjectKey key = backend.workload.key();
    auto served = witness_among(
        reader_, some_pods_of(reader_, backend.workload, Revision(period_.last)), std::nullopt);
    auto serves = witness_among(reader_, {backend.finding.pod}, std::nullopt);
    std::vector<Input> inputs = inputs_of(reader_, backend, nullptr);
    std::erase_if(inputs, [](const Input& input) { return !input.named; });
    out_.checked.push_back(fmt::format("{} and its inputs", name(key)));
    Program program = program_of(reader_, backend, nullptr);
    program.earlier = configuration_of(reader_, problem_.finding.pod);
    program.peer_is_inside = true;
    program.has_unrecorded_inputs = false;  // its Pods have started well
    uint64_t baseline = std::min(period_.last, served ? served->started : period_.last);
    for (Suspect& one : suspects_among(reader_, backend, inputs, baseline, nullptr)) {
      one.of_backend = true;
      weigh(backend, clues_, program, &one);
      // A password can also change outside the record, so a refused login must follow at once.
      constexpr int64_t kAtOnce = 10 * kSecond;
      if (one.strength == Strength::kOpen && clues_.of_peer() &&
          (clues_.symptom != Symptom::kRejected || onset_ns_ - one.change.time_ns < kAtOnce)) {
        weigh(backend, {.has_output = true}, program, &one);
      }
      bool linked = peer.addressed || clues_.of_peer() || !clues_.has_output;
      if (one.strength == Strength::kDiffers && !(linked && broke_)) one.strength = Strength::kOpen;
      if (one.strength == Strength::kDiffers)
        one.change.evidence = "They worked until it got this change.";
      one.change.evidence =
          fmt::format("The Pods call {}.{}{}", name(key), one.change.evidence.empty() ? "" : " ",
                      one.change.evidence);
      if (!one.mounted && serves && serves->started < one.change.revision)
        one.clear(fmt::format("The Pods of {} haven't read it.", name(key)));
      if (one.read_once && key.kind->group == "apps" &&
          key.kind->builtin_resource() != "replicasets")
        one.restart = fmt::format("kubus rollout restart {}", name_in(key, ""));
      one.read_once = false;
      out_.suspects.push_back(std::move(one));
    }
  }

  Reader& reader_;
  const Case& problem_;
  const Clues& clues_;
  bool broke_;  // a container that worked has failed
  Period period_;
  int64_t onset_ns_;
  CallGraph graph_{reader_, onset_ns_ / kSecond};
  std::vector<std::string> hosts_;  // of its direct peers
  std::set<ObjectKey> seen_;
  Dependencies out_;
};

}  // namespace

Dependencies follow_dependencies(Reader& reader, const Case& problem, const Clues& clues,
                                 const Witness* witness, uint64_t created) {
  if ((problem.aspect & (kCrash | kProbe)) == 0 || !problem.finding.pod) return {};
  return Trail(reader, problem, clues, witness, created).run();
}

Program program_of(Reader& reader, const Case& problem, const Witness* witness) {
  const Object& holder = problem.finding.pod ? problem.finding.pod : problem.workload;
  Program out;
  for (const json::value& container : containers_of(holder)) {
    for (const char* probe : {"readinessProbe", "livenessProbe", "startupProbe"}) {
      for (const auto& way : object_in(container, probe))
        out.probed.insert(
            {string_in(way.value(), "path"), std::to_string(number_in(way.value(), "port"))});
    }
  }
  std::erase_if(out.probed, [](const std::string& target) { return target.size() < 2; });
  out.configuration = configuration_of(reader, holder);
  if (witness != nullptr)
    out.earlier = configuration_of(reader, witness->pod, Revision(witness->started));
  constexpr size_t kMaxScanned = 32 << 10;
  // A Secret can hide the address of the peer that an error is about.
  bool has_error = problem.clues.size() > problem.finding.message.size();
  // Most web addresses are links or the site's own name.
  auto is_outside_server = [&](const std::string& host) {
    auto is_url = [&](const char* scheme) { return has_phrase(out.configuration, scheme + host); };
    return !has_phrase(host, kServiceDomain) &&
           std::ranges::none_of(std::array{"http://", "https://"}, is_url) &&
           !numbers_after(out.configuration, host + ":").empty();
  };
  out.uses_outside_server = out.configuration.size() <= kMaxScanned &&
                            std::ranges::any_of(addresses_in(out.configuration), is_outside_server);
  out.has_unrecorded_inputs = !unrecorded_mounts_of(problem.finding.pod).empty() ||
                              out.configuration.size() > kMaxScanned ||
                              (has_error && !named_of(holder, "secrets").empty()) ||
                              !addresses_in(out.configuration).empty() ||
                              !services_called_by(reader, holder).empty();
  return out;
}

Suspect suspect_of(const Case& problem, const Check& check, const Repetition& result) {
  Suspect out{*result.breach};
  if (rank_fields(problem, {out.change.object}, &out.change) == 0 &&
      out.change.type == Change::Type::kChanged)
    out.change = *result.breach;
  out.strength = Strength::kProven;
  out.heals = result.heals;
  out.read_once = out.change.object.kind->builtin_resource() == "limitranges";
  out.change.evidence = fmt::format("Without this change{}, {}.",
                                    result.heals ? "" : " and the later ones", check.success);
  return out;
}

}  // namespace kubus::explanation
