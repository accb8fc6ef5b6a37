#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

constexpr uint64_t kAhead = 40;         // future revisions to try
constexpr uint64_t kBelowHorizon = 60;  // revisions below the horizon to try
constexpr uint32_t kShortestPage = 3, kLongestPage = 40;

// Reads objects, pages of lists and histories at random revisions and times, also below the horizon
// and in the future. Replies are compared with the chronicle once it has reached their revision.
class PastReader : public User {
 public:
  PastReader(Stage& stage, const Step& step, int number)
      : User(stage, "past-reader-" + std::to_string(number), step) {
    start();
  }
  void check_end() override {
    judge_later();
    if (!later_.empty()) wrong("a reply has a revision that doesn't exist");
  }

 private:
  struct Read {
    wire::Verb verb = wire::Verb::Get;
    ObjectKey key;
    Revision at;          // not set for a history
    int64_t time_ns = 0;  // 0: by revision
    uint32_t limit = 0;
    // The horizon and the latest revision when the request was sent.
    Revision oldest, known;
    std::string token;
    std::vector<Object> items;  // of all pages so far
    std::string str() const {
      std::string out = verb == wire::Verb::List      ? "list " + key.kind->resource + "/" + key.ns
                        : verb == wire::Verb::History ? "history of " + key.str()
                                                      : "get " + key.str();
      if (at) out += " at " + std::to_string(at.value());
      return time_ns == 0 ? out : out + " by time";
    }
  };
  using Shared = std::shared_ptr<Read>;

  Past& past() { return stage_.past; }
  uint64_t below(uint64_t n) { return ports_.random.below(std::max<uint64_t>(n, 1)); }
  void wrong(const std::string& what) { stage_.story.wrong("past", name_ + ": " + what); }

  // ---- requests ----

  void act() override {
    judge_later();
    if (under_way_ > 0 || past().known().value() < 3) return;
    if (below(6) == 0) return ask_horizon({});
    auto read = std::make_shared<Read>();
    choose(read.get());
    if (stage_.story.enabled()) stage_.story.log(name_, read->str());
    send(read);
  }

  void choose(Read* read) {
    uint64_t known = past().known().value();
    uint64_t from = oldest_.value() - std::min(oldest_.value(), kBelowHorizon) + 1;
    uint64_t at = from + below(known - std::min(from, known) + 1);
    read->key = key_of(past().event(Revision(1 + below(known))).event());
    read->oldest = oldest_;
    read->known = Revision(known);
    switch (below(10)) {
      case 0:
        at = known + 1 + below(kAhead);
        break;
      case 1:
      case 2:
      case 3:
        read->verb = wire::Verb::List;
        read->limit = kShortestPage + static_cast<uint32_t>(below(kLongestPage));
        if (below(2) == 0) read->key.ns.clear();
        read->key.name.clear();
        break;
      case 4:
        read->verb = wire::Verb::History;
        return;
      default:
        break;
    }
    read->at = Revision(at);
    if (at < known && below(3) == 0) by_time(read);
  }

  // Chooses a time before the next change, so no later write can belong to it.
  void by_time(Read* read) {
    int64_t time = past().event(read->at)->time(), next = past().event(read->at.next())->time();
    if (next < time) return;  // the clock was set back
    read->time_ns = time + static_cast<int64_t>(below(static_cast<uint64_t>(next - time)));
    if (clocks_jumped()) return;
    read->at = past().at_time(read->time_ns);
    if (read->time_ns < past().event(past().known())->time()) return;
    read->at = Revision(past().known().value() - 1);
    read->time_ns = 0;
  }

  // Then a time can belong to several revisions.
  bool clocks_jumped() const { return stage_.cluster.clock_jumps > 0; }

  void send(const Shared& read) {
    wire::RequestT request = kit::request_for(read->verb, read->key);
    wire::OperationT& op = *request.operations.front();
    op.continue_token = read->token;
    op.limit = read->limit;
    if (read->time_ns != 0) {
      op.at_time = read->time_ns;
    } else if (read->at) {
      op.revision = read->at.value();
      op.match = wire::ListMatch::Exact;
    }
    ++under_way_;
    client_.call(std::move(request), [this, read](const Result<kit::Answer>& answer) {
      --under_way_;
      Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      s ? take(read, *answer) : refused(read, s.error());
    });
  }

  // ---- replies ----

  void take(const Shared& read, const kit::Answer& answer) {
    const wire::Outcome& outcome = answer.outcome();
    Revision of(outcome.revision());
    if (read->verb == wire::Verb::History)
      return judge(of, [this, read, answer] { judge_history(*read, answer); });
    if (read->time_ns != 0 && clocks_jumped()) {
      read->at = of;
      judge(of, [this, read, of, time = std::exchange(read->time_ns, 0)] {
        if (past().event(of)->time() > time) wrong(read->str() + " is later than its time");
      });
    }
    if (of != read->at)
      return wrong(read->str() + " returned the state at " + std::to_string(of.value()));
    if (of < read->oldest)
      return wrong(read->str() + " was answered, but the oldest revision is " +
                   std::to_string(read->oldest.value()));
    if (read->verb == wire::Verb::Get)
      return judge(of, [this, read, answer] { judge_get(*read, answer); });
    take_page(read, answer);
  }

  void take_page(const Shared& read, const kit::Answer& answer) {
    const auto* items = answer.outcome().items();
    for (size_t i = 0; items && i < items->size(); ++i) {
      const auto* bytes = items->Get(i)->bytes();
      auto object =
          Object::from(*read->key.kind, answer.payload().part({bytes->data(), bytes->size()}));
      if (!object) return wrong(read->str() + " returned a malformed object");
      read->items.push_back(*object);
    }
    const auto* token = answer.outcome().continue_token();
    read->token = token ? token->str() : "";
    if (!read->token.empty()) return send(read);
    judge(read->at, [this, read] { judge_list(*read, true); });
  }

  void refused(const Shared& read, const Error& error) {
    bool ahead = !error.causes.empty() && error.causes[0].reason == "ResourceVersionTooLarge";
    bool absent = error.code == Code::kNotFound || error.code == Code::kExpired;
    if (absent && read->time_ns != 0 && clocks_jumped()) return;  // at an unknown revision
    if (error.code == Code::kNotFound)
      return judge(read->at, [this, read] { judge_absent(*read); });
    if (error.code == Code::kExpired) {
      if (read->verb == wire::Verb::List) judge_list(*read, false);
      if (is_gone(*read)) return stage_.story.count("value that is gone");
      return ask_horizon(read);
    }
    if (ahead) {
      stage_.story.count("refused ahead");
      if (read->at <= read->known) wrong(read->str() + " is refused: " + error.message);
      return;
    }
    if (error.code != Code::kTimeout && error.code != Code::kUnavailable)
      wrong(read->str() + " is refused: " + error.message);
  }

  bool is_gone(const Read& read) {
    if (read.at > past().known()) return false;
    if (read.verb == wire::Verb::List)
      return past().may_be_gone(past().list(*read.key.kind, read.key.ns, read.at));
    const auto* then = past().version(read.key, read.at);
    return then != nullptr && past().may_be_gone(*then);
  }

  // `refused`: a read that was refused as compacted. The horizon only advances, so the read must
  // still be below it. And it must not exceed the configured retention.
  void ask_horizon(const Shared& refused) {
    ++under_way_;
    client_.call(kit::events_after_request({}, Revision(UINT64_MAX)),
                 [this, refused](const Result<kit::Answer>& answer) {
                   --under_way_;
                   if (!answer || !kit::status_of(answer->outcome())) return;
                   on_horizon(answer->outcome(), refused);
                 });
  }

  void on_horizon(const wire::Outcome& outcome, const Shared& refused) {
    Revision oldest(outcome.oldest());
    auto told = std::to_string(oldest.value());
    if (oldest < oldest_) wrong("the horizon moved back to " + told);
    oldest_ = std::max(oldest_, oldest);
    const ClusterSpec& spec = stage_.cluster.spec();
    uint64_t kept = spec.keep_kib > 0 ? ClusterSpec::kKeepLeast : spec.keep_revisions;
    if (spec.disk_mib > 0) kept = 1;
    if (oldest.value() > 0 && oldest.value() + kept > outcome.revision())
      wrong("the horizon is at " + told + " of " + std::to_string(outcome.revision()) + ", and " +
            std::to_string(kept) + " must be kept");
    judge_age(oldest);
    if (!refused) return;
    stage_.story.count("expired");
    if (refused->at >= oldest)
      wrong(refused->str() + " was refused as compacted, but the oldest revision is " + told);
  }

  // Doesn't apply if clocks were changed, or if the size limits the history.
  void judge_age(Revision oldest) {
    bool by_age = !stage_.cluster.spec().limits_size() && !clocks_jumped();
    if (!oldest || oldest > past().known() || !by_age) return;
    int64_t age = ports_.clock.wall_ns() - past().event(oldest)->time();
    if (age < stage_.cluster.spec().keep_time.count())
      wrong("revision " + std::to_string(oldest.value()) + " was compacted at an age of " +
            std::to_string(age / 1'000'000) + " ms");
  }

  // ---- comparison with the chronicle ----

  void judge(Revision at, std::function<void()> f) {
    if (at <= past().known()) return f();
    later_.emplace_back(at, std::move(f));
  }
  void judge_later() {
    auto ready = [this](const auto& l) { return l.first <= past().known(); };
    for (auto& l : later_) {
      if (ready(l)) l.second();
    }
    std::erase_if(later_, ready);
  }

  void judge_get(const Read& read, const kit::Answer& answer) {
    stage_.story.count("get");
    const auto* bytes = answer.outcome().object();
    auto object =
        bytes ? Object::from(*read.key.kind, answer.payload().part({bytes->data(), bytes->size()}))
              : std::nullopt;
    if (!object) return wrong(read.str() + " returned no object");
    const auto* then = past().version(read.key, read.at);
    std::string why = then ? differs(*object, *then) : "it didn't exist";
    if (!why.empty()) wrong(read.str() + " differs from the state of that time: " + why);
  }

  void judge_absent(const Read& read) {
    stage_.story.count("get of a missing object");
    if (read.verb == wire::Verb::History) return;  // it went below the horizon
    if (const auto* then = past().version(read.key, read.at))
      wrong(read.str() + " found nothing, but it had revision " +
            std::to_string(then->revision().value()));
  }

  // `whole` is false if the horizon passed during the list: only some pages are there.
  void judge_list(const Read& read, bool whole) {
    stage_.story.count("list");
    auto then = past().list(*read.key.kind, read.key.ns, read.at);
    if (whole ? then.size() != read.items.size() : then.size() < read.items.size())
      return wrong(read.str() + " returned " + std::to_string(read.items.size()) + " of " +
                   std::to_string(then.size()));
    for (size_t i = 0; i < read.items.size(); ++i) {
      const Object& object = read.items[i];
      std::string why = object.key() == then[i].first ? differs(object, *then[i].second)
                                                      : "expected " + then[i].first.str();
      if (why.empty()) continue;
      return wrong(read.str() + " differs from the state of that time: " + object.key().str() +
                   ": " + why);
    }
  }

  // The reply must have all versions after the horizon, newest first, and the last one before it.
  void judge_history(const Read& read, const kit::Answer& answer) {
    stage_.story.count("history");
    const wire::Outcome& outcome = answer.outcome();
    const auto* events = outcome.events();
    auto then = past().versions(read.key, Revision(outcome.revision()));
    size_t told = events ? events->size() : 0;
    bool whole = outcome.continue_token() == nullptr || outcome.continue_token()->size() == 0;
    if (told > then.size()) return wrong(read.str() + " has too many versions");
    if (whole && told < then.size() && then[told].value() > outcome.oldest())
      return wrong(read.str() + " lacks revision " + std::to_string(then[told].value()));
    for (size_t i = 0; i < told; ++i) {
      const auto* bytes = events->Get(static_cast<flatbuffers::uoffset_t>(i))->bytes();
      if (!past().is_true({bytes->data(), bytes->size()}, then[i]))
        return wrong(read.str() + " has a wrong version at revision " +
                     std::to_string(then[i].value()));
    }
  }

  Revision oldest_;  // the horizon is at least here
  std::vector<std::pair<Revision, std::function<void()>>> later_;
};

}  // namespace

std::unique_ptr<User> make_past_reader(Stage& stage, const Step& step, int number) {
  return std::make_unique<PastReader>(stage, step, number);
}

}  // namespace kubus::sim
