#include "services/history/explanation/cause/request_cause.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/actors.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/explanation/cause/dependencies.h"
#include "services/history/explanation/cause/release_cause.h"
#include "services/history/explanation/onset/timing.h"
#include "services/history/explanation/place/named_peers.h"
#include "services/history/explanation/record/acts.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/clues.h"
#include "services/history/explanation/record/new_output.h"
#include "services/history/explanation/record/scene.h"
#include "services/history/inquiry/people.h"

namespace kubus::explanation {
namespace {

std::string plain_text_of(const std::optional<boost::json::value>& value) {
  return !value               ? ""
         : value->is_string() ? std::string(value->get_string())
                              : boost::json::serialize(*value);
}

// Returns a name or value of the field that is in the text, and that is unlikely to be there by
// chance; "": none.
std::string named_by(const std::string& text, const std::string& usual,
                     const inquiry::FieldChange& field) {
  std::string after = plain_text_of(field.after);
  std::set<std::string> was = words_of(plain_text_of(field.before)), is = words_of(after), words;
  std::ranges::set_symmetric_difference(was, is, std::inserter(words, words.end()));
  words.emplace(last_name_of(field.path));
  for (const std::string& word : words) {
    bool stands_out = is_distinctive(word) || (is.contains(word) && is_quoted_in(text, word));
    if (stands_out && mentions(text, word) && !mentions(usual, word)) return word;
  }
  bool is_path = after.size() > 3 && after.find('/') != after.npos;
  return is_path && text.find(after) != text.npos && usual.find(after) == usual.npos ? after : "";
}

bool only_restarts(const Change& change) {
  return change.type == Change::Type::kChanged &&
         std::ranges::all_of(change.fields, [](const inquiry::FieldChange& field) {
           return path_in_pod(field.path).starts_with("metadata.annotations");
         });
}

bool takes_back(const Change& later, const Change& change) {
  if (later.object != change.object || later.revision <= change.revision || change.fields.empty())
    return false;
  return std::ranges::all_of(change.fields, [&](const inquiry::FieldChange& field) {
    auto same = std::ranges::find(later.fields, field.path, &inquiry::FieldChange::path);
    // The values of Secrets aren't known.
    return same != later.fields.end() && same->after == field.before &&
           (field.before || field.after || later.by_undo);
  });
}

constexpr const char* kNoRepair = "none is needed if requests stay good";

class RequestInquiry {
 public:
  RequestInquiry(Reader& reader, const Case& problem, const Traffic& traffic, Explanation* out)
      : reader_(reader),
        problem_(problem),
        traffic_(traffic),
        rise_(*traffic.rise),
        out_(*out),
        path_(path_of(reader, problem.workload, traffic)) {}

  Repair run() {
    describe();
    read_logs();
    follow_errors();
    std::vector<ObjectKey> inputs;
    for (TimedChange& one : changes_on_path(reader_, path_, rise_, &inputs)) weigh(std::move(one));
    for (const ObjectKey& key : inputs) out_.checked.push_back(name(key));
    std::ranges::stable_sort(suspects_, std::greater<>(), [](const Weighed& one) {
      return std::pair(one.rank(), one.change.time_ns);
    });
    bool separates = !suspects_.empty() && suspects_[0].fit == Fit::kSeparates;
    if (!separates) repair_.root = failing_backend();
    if (repair_.root) {
      out_.checked.clear();
      out_.measured.clear();
      return repair_;
    }
    conclude();
    if (!out_.cause) withhold_undos();
    constexpr size_t kMaxListed = 8;
    for (size_t i = out_.cause ? 1 : 0; i < std::min(suspects_.size(), kMaxListed); ++i)
      out_.others.push_back(suspects_[i].change);
    return repair_;
  }

 private:
  using Fit = TimedChange::Fit;
  struct Weighed : TimedChange {
    bool named = false;  // by the new lines of a log
    // A restart only brings in what something else has changed.
    std::tuple<Fit, bool, Fit, bool> rank() const {
      return std::tuple(std::min(fit, Fit::kInTime), !only_restarts(change), fit, named);
    }
  };

  std::string name(const ObjectKey& key) const { return name_in(key, out_.subject.ns); }

  void describe() {
    out_.where = where_text(path_, out_.subject.ns);
    out_.unchecked = traffic_.unchecked;
    if (traffic_.known) out_.unchecked.pop_back();  // other requests only matter for an all-clear
    if (rise_.bad_of(rise_.after) == 0) return;
    crowded_ = note_load(traffic_, rise_.start, &out_);
    if (out_.subject != problem_.finding.subject) return;
    out_.summary = impact_of(rise_);
    out_.since_ns = rise_.start * kSecond;
    if (rise_.before.total() > 0)
      out_.remaining = "Before, it was " + requests::percent_text(rise_.share_in(rise_.before));
    if (auto limit = traffic_.limits.of(rise_.signal).share)
      out_.measured.push_back(fmt::format("The annotation {} permits {}.",
                                          requests::kLimitsAnnotation,
                                          requests::percent_text(*limit)));
    if (!rise_.lasts) out_.remaining = "The latest requests are answered well";
    describe_pause();
  }

  // With little traffic it takes long to prove an end, but nothing shows that the fault lasts.
  void describe_pause() {
    constexpr int64_t kPauseSeconds = 15;
    int64_t last_bad = 0;
    uint64_t good = 0;
    for (const requests::Figures& one : traffic_.figures) {
      requests::Tally sum;
      for (const auto& [place, tally] : one.rows) {
        if (rise_.covers(place)) sum += tally;
      }
      if (rise_.bad_of(sum) > 0) last_bad = one.start + one.seconds;
      good = one.start < last_bad ? 0 : good + rise_.judged_of(sum);
    }
    if (reader_.now_ns() / kSecond < last_bad + kPauseSeconds) return;
    // A fault that hits few requests has such pauses too.
    seems_over_ = static_cast<double>(good) * rise_.share_in(rise_.after) > 0.5;
    out_.summary = impact_of(rise_, true);
    out_.remaining = fmt::format("The last bad request was {}, and {} answered well since",
                                 inquiry::time_ago(last_bad * kSecond, reader_.now_ns()),
                                 good == 0   ? "none was"
                                 : good == 1 ? "one was"
                                             : fmt::format("{} were", good));
  }

  // A program that answers 500 by itself isn't too busy to answer.
  bool is_overloaded() const {
    return crowded_ && (rise_.signal == requests::Signal::kLatency || rise_.after.last_error > 500);
  }

  // These undos can pass their dry run, but would revert a repair or a later release.
  void withhold_undos() {
    for (Weighed& one : suspects_) {
      if (one.change.cleared) continue;
      bool repairs = one.change.by_undo;
      for (const Weighed& other : suspects_) {
        repairs |= takes_back(one.change, other.change);
        if (takes_back(other.change, one.change))
          one.change.advice = bus::shown_name(other.change.author) + " has reverted it";
      }
      if (repairs && one.change.advice.empty())
        one.change.advice = "it is a revert: an undo would bring back what was rejected";
    }
  }

  // The deepest tier with a new error is where the failure starts.
  void read_logs() {
    constexpr long kMaxShown = 10;
    for (const Tier& tier : path_.tiers) {
      const SeenPod* sample = tier.sample();
      if (sample == nullptr || !path_.reaches_pods || !read_.insert(tier.workload).second) continue;
      note_throttling(reader_, sample->pod, &out_);
      auto former = std::ranges::find_if(tier.pods, &SeenPod::was_there);
      const Object& measure =
          sample->was_there || former == tier.pods.end() ? sample->pod : former->pod;
      auto output = new_output_of(reader_, sample->pod, measure, rise_.start - 1);
      if (!output) continue;
      usual_ += output->earlier;
      // Without the earlier log, no word is known to be new.
      if (output->has_past) news_ += fmt::format("{}\n", fmt::join(output->lines, "\n"));
      if (output->error.empty()) continue;
      if (output->has_past) errors_ += output->error + "\n";
      deepest_ = {tier, output->error};
      if (!out_.error.empty() || tier.depth > 0) continue;
      out_.error = output->error;
      auto end = std::ranges::find(output->lines, output->error) + 1;
      out_.output.assign(end - std::min(kMaxShown, end - output->lines.begin()), end);
    }
  }

  // An error can name a backend that no readable setting names.
  void follow_errors() {
    if (!errors_.empty()) {
      path_ = path_of(reader_, problem_.workload, traffic_, errors_);
      read_logs();
    }
    if (deepest_.first && deepest_.first->depth > 0)
      out_.measured.push_back(printable(fmt::format(
          "Since then, {} logs: {:.200}", name(deepest_.first->workload), deepest_.second)));
  }

  Clues clues_in(const std::string& errors) const {
    Case seen = problem_;
    seen.finding.message.clear();
    seen.clues = "\n" + errors;
    return clues_of(seen);
  }

  // Returns text whose words are no news: the earlier logs, and the path's Services.
  std::string known_text() {
    std::string out = fmt::format("{}\n{}\n", usual_, fmt::join(path_.rules, " "));
    for (const auto& [service, depth] : path_.services)
      out += boost::json::serialize(json_of(reader_.get(service)));
    return out;
  }

  // Whether a Job, or the Pod of an exec, is on the path or has the address or a Secret of it.
  bool reaches_path(const Change& act) {
    Object place = last_version_of(reader_, act.object);
    if (!place) return false;
    std::vector<ObjectKey> called = services_called_by(reader_, place);
    std::set<ObjectKey> secrets = secrets_read_by(place);
    ObjectKey workload = whole_of(reader_, place);
    auto is_called = [&](const auto& one) { return std::ranges::count(called, one.first) > 0; };
    auto shares = [&](const Tier& tier) {
      return tier.workload == workload ||
             (tier.sample() &&
              std::ranges::any_of(secrets_read_by(tier.sample()->pod),
                                  [&](const auto& s) { return secrets.contains(s); }));
    };
    return std::ranges::any_of(path_.services, is_called) ||
           std::ranges::any_of(path_.tiers, shares);
  }

  void weigh(TimedChange timed) {
    Weighed& one = suspects_.emplace_back(Weighed{std::move(timed)});
    if (one.change.act) {
      if (!reaches_path(one.change)) return;
      constexpr int64_t kRunSeconds = 30;
      bool at_once =
          rise_.earliest != 0 && one.change.time_ns / kSecond + kRunSeconds >= rise_.earliest;
      Suspect act =
          weigh_act(one.change, clues_in(errors_), known_text(), at_once && !errors_.empty());
      if (act.strength >= Strength::kFits) one = {{act.change, Fit::kInTime}, true};
      return;
    }
    std::vector<inquiry::FieldChange>& fields = one.change.fields;
    for (auto field = fields.begin(); field != fields.end() && one.fit != Fit::kCleared; ++field) {
      // A new Pod may print its settings, so only errors count against those.
      bool of_route = path_.routes.contains(one.change.object);
      std::string word = named_by(of_route ? news_ : errors_, usual_, *field);
      if (word.empty()) continue;
      one.named = true;
      one.change.evidence += fmt::format(" New lines of the log name \"{}\".", word);
      std::rotate(fields.begin(), field, field + 1);
      return;
    }
  }

  // A backend that had its problem long before, while requests were good, isn't the reason.
  std::optional<diagnosis::Finding> failing_backend() {
    constexpr int64_t kNearSeconds = 90;
    auto fits = [&](const std::optional<diagnosis::Finding>& found) {
      return found && found->subject != out_.subject &&
             found->start > rise_.earliest - kNearSeconds &&
             found->start < rise_.latest + kNearSeconds;
    };
    for (const auto& [service, depth] : path_.services) {
      auto found = reader_.diagnose(service, false);
      if (fits(found) || (found && depth == 0 && !path_.reaches_pods)) return found;
    }
    for (const Tier& tier : path_.tiers) {
      // New Pods that never became ready have got no requests.
      auto found = reader_.diagnose(tier.workload, true);
      auto served = [&](const SeenPod& one) {
        return (one.was_there || one.fails) && found->pod && one.pod.uid() == found->pod.uid();
      };
      if (fits(found) && std::ranges::any_of(tier.pods, served)) return found;
    }
    return std::nullopt;
  }

  // Returns an address in the new errors that is none of the path.
  std::string outside_peer() {
    std::string inside = known_text();
    for (const std::string& address : addresses_in(deepest_.second)) {
      bool of_service = std::ranges::any_of(path_.services, [&](const auto& one) {
        return address.starts_with(one.first.name + "." + one.first.ns);
      });
      // Errors also name clients, which are in the Pods' network.
      std::string own = deepest_.first->sample()->pod.field("status.podIP").value_or("");
      if (!own.empty() && address.starts_with(own.substr(0, own.find('.', own.find('.') + 1) + 1)))
        continue;
      if (!of_service && !mentions(inside, address)) return address;
    }
    return "";
  }

  // Returns why the first suspect can't be blamed; "": it can.
  std::string doubt() {
    constexpr int64_t kMaxGapSeconds = 90;
    const Weighed& first = suspects_[0];
    auto rivals = std::count_if(suspects_.begin() + 1, suspects_.end(), [&](const Weighed& other) {
      return other.rank() == first.rank() && !belong_together(reader_, first.change, other.change);
    });
    if (rivals > 0)
      return fmt::format("The figures don't separate {} changes, so none is blamed.", rivals + 1);
    if (reader_.lacks_rights() && !first.named)
      return "An input that you may not read can have changed too, so none is blamed.";
    if (only_restarts(first.change))
      return "It began with a restart, which has changed nothing on record.";
    if (first.fit == Fit::kSeparates) return "";
    if (rise_.latest - rise_.earliest > kMaxGapSeconds)
      return "There were too few requests to tell when it began.";
    if (is_overloaded()) return "The load rose at the same time.";
    if (first.named) return "";
    if (std::ranges::any_of(suspects_, [&](const Weighed& other) {
          return other.named ||
                 (other.change.act && other.change.time_ns >= rise_.earliest * kSecond);
        }))
      return "Something else that happened then can be the cause too.";
    bool guards_access = first.change.object.kind->confidential ||
                         first.change.object.kind->builtin_resource() == "networkpolicies";
    if (std::string peer = outside_peer(); !peer.empty() && !guards_access)
      return fmt::format("The error is about {}, which no change names.", peer);
    return "";
  }

  bool blame_volume() {
    if (!deepest_.first || !clues_in(deepest_.second).no_space) return false;
    std::set<std::string> claims;
    for (const auto& [mount, claim] : unrecorded_mounts_of(deepest_.first->sample()->pod))
      claims.insert(claim);
    claims.erase("");
    out_.fault = Fault::kMachine;
    out_.full_volume = claims.size() == 1
                           ? name({&schema::builtin_kind("", "persistentvolumeclaims"),
                                   deepest_.first->workload.ns, *claims.begin()})
                           : "a volume of " + name(deepest_.first->workload);
    repair_.by_hand = "free space on that volume, or make it larger";
    return true;
  }

  bool blame_gap() {
    out_.cause = release_behind_gap(reader_, path_, traffic_);
    if (!out_.cause) return false;
    std::erase_if(suspects_,
                  [&](const Weighed& one) { return one.change.revision == out_.cause->revision; });
    suspects_.insert(suspects_.begin(), {{*out_.cause}});
    out_.certainty = Certainty::kInferred;
    out_.evidence =
        "This release stopped the old Pods first, so requests fail until a new Pod is ready.";
    repair_.by_hand = "none is needed if the new Pods answer well";
    return true;
  }

  void conclude() {
    if (blame_gap()) return;
    Fit best = suspects_.empty() ? Fit::kCleared : suspects_[0].fit;
    if (best != Fit::kSeparates && blame_volume()) return;
    const Tier* tier = deepest_.first        ? &*deepest_.first
                       : path_.tiers.empty() ? nullptr
                                             : path_.tiers.data();
    if (tier != nullptr)
      repair_.by_hand =
          fmt::format("none is known; read `kubus logs {}`", name_in(tier->workload, ""));
    // A change together with a new error is a better lead than the load.
    if (best == Fit::kCleared ? crowded_ : is_overloaded() && errors_.empty())
      repair_.by_hand = "add Pods, or reduce the load";
    if (seems_over_ || (!rise_.lasts && rise_.after.total() > 0)) repair_.by_hand = kNoRepair;
    if (best < Fit::kInTime) {
      out_.evidence =
          rise_.earliest == 0
              ? "No figures show a time when it worked."
              : "No change on the path of these requests took effect when they turned bad.";
      if (!sees_execs(reader_))
        out_.unchecked.emplace_back("exec, which needs `--audit-access on` and the right to audit");
      // What keeps requests from any Pod can lie in objects that aren't on the path.
      bool saw_all =
          path_.complete && path_.reaches_pods && !path_.tiers.empty() && !reader_.lacks_rights();
      if (best == Fit::kCleared && rise_.earliest != 0 && saw_all)
        out_.certainty = Certainty::kNoChange;
      std::string peer = outside_peer();
      if (peer.empty()) return;
      out_.evidence += fmt::format(" The error is about {}.", peer);
      if (rise_.earliest == 0 || !saw_all || std::ranges::any_of(suspects_, &Weighed::named))
        return;
      out_.fault = Fault::kOutside;
      repair_.by_hand = "check that peer, and the network that leads to it";
      return;
    }
    out_.evidence = doubt();
    if (!out_.evidence.empty()) return;
    const Weighed& first = suspects_[0];
    out_.cause = first.change;
    out_.evidence = first.change.evidence;
    out_.certainty = best == Fit::kSeparates ? Certainty::kRecorded : Certainty::kInferred;
    choose_repair(first);
  }

  // Returns the newest change of the cause's fields, if that sets one of its values again.
  std::optional<Change> repetition_of(const Change& cause) {
    for (const Change& later : changes_of(reader_, cause.object)) {
      bool touches = false;
      for (const inquiry::FieldChange& field : later.fields) {
        auto own = std::ranges::find(cause.fields, field.path, &inquiry::FieldChange::path);
        if (own == cause.fields.end()) continue;
        if (later.revision > cause.revision && field.after && field.after == own->after)
          return later;
        touches = true;
      }
      if (touches) break;
    }
    return std::nullopt;
  }

  void choose_repair(const Weighed& cause) {
    if (cause.restart && cause.restart->kind->group == "apps")
      repair_.then = "kubus rollout restart " + name_in(*cause.restart, "");
    auto reversal = std::ranges::find_if(
        suspects_, [&](const Weighed& later) { return takes_back(later.change, cause.change); });
    if (!rise_.lasts) {
      repair_.by_hand = "none is needed; the Problem ends if requests stay good";
    } else if (auto again =
                   reversal != suspects_.end() ? repetition_of(cause.change) : std::nullopt) {
      out_.cause = *again;
      out_.certainty = Certainty::kInferred;
      out_.evidence =
          "It brings back a value with which the bad requests began, and which was reverted.";
      repair_.undo = Repair::Undo::kHeals;
      std::erase_if(suspects_,
                    [&](const Weighed& one) { return one.change.revision == again->revision; });
      return;
    } else if (reversal != suspects_.end()) {
      // A Guard restarts the workloads whose settings it reverts.
      if (std::ranges::any_of(suspects_, [&](const Weighed& one) {
            return one.change.object == cause.restart && only_restarts(one.change) &&
                   one.change.time_ns >= reversal->change.time_ns;
          }))
        repair_.then.clear();
      repair_.by_hand =
          fmt::format("{} has reverted it; {}", bus::shown_name(reversal->change.author),
                      seems_over_            ? "nothing more is needed if requests stay good"
                      : repair_.then.empty() ? "wait until that has taken effect everywhere"
                                             : "now run " + repair_.then);
    } else {
      repair_.by_hand = "revert by hand what it has changed";
      if (!cause.change.act) repair_.undo = Repair::Undo::kHeals;
    }
    if (reversal != suspects_.end()) suspects_.erase(reversal);
  }

  Reader& reader_;
  const Case& problem_;
  const Traffic& traffic_;
  const requests::Rise& rise_;
  Explanation& out_;
  RequestPath path_;
  bool crowded_ = false;
  bool seems_over_ = false;            // for a while, all requests were good
  std::string usual_, news_, errors_;  // of all tiers' logs: before the rise, and new since
  std::set<ObjectKey> read_;           // the tiers whose logs are in these
  std::pair<std::optional<Tier>, std::string> deepest_;  // with its error
  std::vector<Weighed> suspects_;
  Repair repair_;
};

}  // namespace

Repair find_request_cause(Reader& reader, const Case& problem, Explanation* out) {
  Traffic traffic = traffic_of(reader, problem.workload);
  return traffic.rise ? RequestInquiry(reader, problem, traffic, out).run() : Repair();
}

}  // namespace kubus::explanation
