#include "tests/sim/pools/play.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <random>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/snapshots.h"
#include "tests/sim/pools/must.h"
#include "tests/sim/pools/rules.h"

namespace kubus::sim::pools {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// A round begins, ends and is swept in this time.
constexpr seconds kRest{15};
constexpr int kLargePartMib = 4;

class Player {
 public:
  Player(uint64_t seed, bool traces, Played* out)
      : random_(seed),
        traces_(traces),
        out_(*out),
        site_(seed),
        rules_(site_, [this](Property property, const std::string& how) {
          out_.violations[static_cast<int>(property)] = how;
          say(fmt::format("WRONG: property {}: {}", static_cast<int>(property), how));
        }) {}

  void run(int count) {
    set_up();
    const std::vector<Step> steps = weighted_steps();
    for (int made = 0; made < count && !has_failed_write_;) {
      if (!(this->*pick(steps))()) continue;
      ++made;
      rest_and_check();
      for (const auto& machine : site_.cluster.machines()) {
        if (machine->powered || (made < count && one_in(2))) continue;
        boot(*machine);
        rest_and_check();
      }
    }
  }

 private:
  // Returns false, and does nothing, if the step isn't possible now.
  using Step = bool (Player::*)();

  uint64_t below(uint64_t n) { return random_() % n; }
  bool one_in(uint64_t n) { return below(n) == 0; }
  template <class T>
  T pick(const std::vector<T>& all) {
    return all[below(all.size())];
  }
  Machine& any_machine() { return site_.machine(below(2)); }
  bool both_run() const { return site_.machine(0).powered && site_.machine(1).powered; }
  Application& database() { return site_.applications.front(); }
  const std::string& claim() { return database().claims.front().name; }
  void pass(bus::Duration time) { site_.cluster.world.run_for(time); }

  void say(const std::string& text) {
    const double time = static_cast<double>(site_.cluster.world.now_ns()) / std::nano::den;
    out_.lines.push_back(fmt::format("{:7.1f}  {}", time, text));
    if (traces_) fmt::print("{}\n", out_.lines.back());
  }
  void note(const std::string& outcome, const std::string& details) {
    ++out_.counts[outcome];
    say(outcome + ": " + details);
  }

  // ---- the seed ----

  // The sizes leave each claim its share of both pools.
  void set_up() {
    is_large_ = one_in(3);
    const bool has_log = one_in(3), has_neighbour = one_in(2);
    auto sized = [](const char* name, int mib) {
      return Claim{name, mib, mib / kLargePartMib - 1};
    };
    Application first{"db", {sized("data", 80 - (has_log ? 8 : 0) - (has_neighbour ? 24 : 0))}};
    if (has_log) first.claims.push_back(sized("log", 8));
    site_.deploy(first);
    if (has_neighbour) site_.deploy({"files", {sized("files", 24)}});
    for (Application& one : site_.applications) {
      std::vector<std::string> claims;
      for (const Claim& its : one.claims)
        claims.push_back(fmt::format("{} {}Mi", its.name, its.mib));
      say(fmt::format("{} runs on {} with {}", one.name, site_.home_of(one).name, claims));
      write_to(&one, /*rewrites=*/true);
    }
    if (!one_in(5)) toggle_standby();
    rest_and_check();
  }

  // Each seed leaves some sorts of steps out and favours others, so that it gets far with these.
  std::vector<Step> weighted_steps() {
    const std::pair<Step, uint64_t> usual[] = {{&Player::rewrite, 2},
                                               {&Player::release, is_large_ ? 6 : 3},
                                               {&Player::snapshot, 1},
                                               {&Player::revert, 2},
                                               {&Player::undo, 3},
                                               {&Player::let_hours_pass, 1},
                                               {&Player::switch_over, 2},
                                               {&Player::fail_over, 2},
                                               {&Player::delete_snapshot, 1},
                                               {&Player::delete_other, 1},
                                               {&Player::power_cut, 1},
                                               {&Player::save_image, 2},
                                               {&Player::boot_image, 3}};
    std::vector<Step> out{&Player::write, &Player::write};
    for (const auto& [step, weight] : usual)
      out.insert(out.end(), weight * pick<uint64_t>({0, 1, 1, 3}), step);
    return out;
  }

  void rest_and_check() {
    if (has_failed_write_) return;  // its files are half written
    pass(kRest);
    for (Application& one : site_.applications) {
      if (one.is_deleted || !site_.home_of(one).powered) continue;
      if (!site_.await([&] { return site_.runs(one); }, has_booted_image_ ? kRest : minutes(3))) {
        note("Pod waits", one.name);
        if (!has_booted_image_) rules_.violate(Property::kClaimsWrite, one.name + " doesn't start");
        continue;
      }
      rules_.check_found(site_.home_of(one), &one);
      one.permitted.clear();
    }
    if (traces_) trace_machines();
    rules_.check_all();
  }

  void trace_machines() {
    for (const auto& machine : site_.cluster.machines()) {
      if (!machine->powered) continue;
      const Process& kubelet = site_.cluster.process("kubelet-" + machine->name);
      const auto& warnings = site_.cluster.process(kubelet.name()).host()->complaints();
      size_t& shown = shown_warnings_[{machine->name, kubelet.lives()}];
      for (; shown < warnings.size(); ++shown) say("    " + machine->name + ": " + warnings[shown]);
      const auto space = kubelet::btrfs::space_of(pool::pool_mount_point(machine->directory));
      say(fmt::format("    {} has {} subvolumes and {} MiB free", machine->name,
                      list_subvolumes(machine->directory).size(), must(space).available >> 20));
    }
  }

  // ---- writes ----

  bool write_to(Application* application, bool rewrites) {
    if (application->is_deleted || has_failed_write_ || !site_.runs(*application)) return false;
    const Machine& home = site_.home_of(*application);
    const int64_t part_bytes = is_large_ ? kLargePartMib << 20 : 16 << 10;
    std::map<std::string, int> parts;
    int64_t bytes = 0;
    for (const Claim& one : application->claims) {
      const int most = one.max_parts;
      parts[one.name] = rewrites ? most - static_cast<int>(below(most / 3 + 1)) : 1;
      bytes += parts[one.name] * part_bytes;
    }
    const std::string what =
        fmt::format("{} KiB by {} on {}", bytes >> 10, application->name, home.name);
    if (!rules_.fits(home, *application, parts, part_bytes)) {
      note("write without room", what);
      return true;
    }
    rules_.check_found(home, application);
    application->current.insert(++writes_);
    note(rewrites ? "rewrite" : "write", fmt::format("number {}, {}", writes_, what));
    for (const Claim& one : application->claims) {
      const Status s =
          write_files(live_path(home, one), parts[one.name], part_bytes, application->current);
      if (s) continue;
      rules_.violate(Property::kClaimsWrite, fmt::format("the files fit, but pvc/{} fails at {}",
                                                         one.name, s.error().message));
      has_failed_write_ = true;
      return true;
    }
    application->owed.insert(writes_);
    return true;
  }
  Application* any_application() { return one_in(3) ? &site_.applications.back() : &database(); }
  bool write() { return write_to(any_application(), false) || idle(); }
  bool rewrite() { return write_to(any_application(), true); }
  bool idle() {
    note("idle", "nothing can write");
    return true;
  }

  // ---- snapshots and the way back ----

  bool release() {
    if (!site_.runs(database())) return false;
    const std::string mark = fmt::format("release-{}", ++releases_);
    const auto revision = site_.person.release(manifest_of(database(), mark), mark);
    if (!revision) {
      note("release refused", revision.error().message);
      return true;
    }
    note("release", fmt::format("revision {}", *revision));
    expect_no_offer();
    const auto standby = site_.standby_of(database());
    const bool is_copied =
        !standby || (both_run() && standby->state.phase == standbys::Phase::kCurrent);
    rules_.commands.push_back(
        {*revision, database().current, !is_large_ && is_copied && !has_booted_image_});
    pass(seconds(5));
    write_to(&database(), /*rewrites=*/!one_in(4));  // its migration
    return true;
  }

  void expect_no_offer() {
    for (Command& command : rules_.commands) command.must_be_offered = false;
  }

  bool snapshot() {
    if (!site_.runs(database())) return false;
    const auto made = site_.person.create(
        "localsnapshots", snapshots::new_snapshot(claim(), snapshots::Reason::kManual));
    if (!made) {
      note("snapshot refused", made.error().message);
      return true;
    }
    auto now = [&] {
      return snapshots::Snapshot(site_.person.find("localsnapshots", std::string(made->name())));
    };
    site_.await([&] { return now().phase != snapshots::Phase::kPending; }, minutes(2));
    note(fmt::format("snapshot {}", name_of(now().phase)),
         fmt::format("{} {}", made->name(), now().message));
    return true;
  }

  // Returns an empty object if no snapshot is Ready.
  Object any_snapshot() {
    std::vector<Object> all = site_.person.list("localsnapshots");
    std::erase_if(all, [this](const Object& object) {
      const snapshots::Snapshot one(object);
      return one.phase != snapshots::Phase::kReady || find_claim(one.volumes, claim()) == nullptr;
    });
    return all.empty() ? Object() : pick(all);
  }

  // Returns why it hasn't succeeded.
  Status await_revert(const std::string& name) {
    sometimes_interrupt();
    auto now = [&] { return snapshots::Revert(site_.person.find("volumereverts", name)); };
    if (!site_.await([&] { return now().has_ended(); }, minutes(5))) {
      must(site_.person.remove(site_.person.find("volumereverts", name)));
      return Error(Code::kTimeout, "it doesn't end");
    }
    if (now().phase == snapshots::RevertPhase::kSucceeded) return {};
    return Error(Code::kConflict, now().message);
  }

  bool revert() {
    const Object object = any_snapshot();
    if (!object || !site_.runs(database())) return false;
    const snapshots::Snapshot one(object);
    if (!site_.machine_named(one.node).powered) return false;
    const Ledger files = read_ledger(site_.folder_of(one) + "/" + database().claims.front().volume);
    database().permitted.insert(files);
    say(fmt::format("a revert to {} with the writes {}", object.name(), files));
    boost::json::object order;
    order["metadata"].emplace_object()["generateName"] = "revert-";
    order["spec"].emplace_object()["snapshot"] = object.name();
    const auto made = site_.person.create("volumereverts", order);
    const Status s = made ? await_revert(std::string(made->name())) : made.error();
    note(s ? "revert" : "revert failed", s ? std::string(object.name()) : s.error().message);
    return true;
  }

  bool undo() {
    if (rules_.commands.empty() || !site_.runs(database())) return false;
    const Command command = one_in(2) ? rules_.commands.back() : pick(rules_.commands);
    if (!site_.person.is_offered_data(command.revision)) return false;
    const Ledger before = database().current;
    database().permitted.insert(command.before);
    expect_no_offer();
    say(fmt::format("an undo of {}, to the writes {}", command.revision, command.before));
    const auto plan = site_.person.undo_with_data(command.revision, /*dry_run=*/false);
    Status s = plan ? Status() : plan.error();
    for (size_t i = 0; s && i < plan->steps.size(); ++i) {
      const ObjectKey& key = plan->steps[i].key;
      if (*key.kind == snapshots::revert_kind()) s = await_revert(key.name);
    }
    const Ledger found =
        read_ledger(live_path(site_.home_of(database()), database().claims.front()));
    if (s && found != command.before)
      s = Error(Code::kConflict, fmt::format("it leads to the writes {}", found));
    if (!s) {
      note("undo failed", s.error().message);
      rules_.violate(Property::kOffersHold, fmt::format("the undo of {} offers data, but: {}",
                                                        command.revision, s.error().message));
      return true;
    }
    note("undo", fmt::format("revision {}", plan->undone_at.value()));
    rules_.commands.push_back({plan->undone_at.value(), before});
    return true;
  }

  // Hourly snapshots are taken, and holds and waiting times end.
  bool let_hours_pass() {
    const auto hours = pick<int>({1, 1, 1, 25});
    note("hours pass", std::to_string(hours));
    site_.cluster.world.jump_wall_clock(std::chrono::hours(hours) + minutes(1));
    return true;
  }

  // ---- standbys ----

  // The end of a standby is the order to go on with the source's files, even with older ones.
  void choose_files_of_source() {
    const Machine& source = site_.home_of(database());
    if (source.powered)
      database().permitted.insert(read_ledger(live_path(source, database().claims.front())));
  }

  bool toggle_standby() {
    if (!both_run()) return false;
    const Object object = site_.person.find("pvc", claim());
    const bool had_one = object.annotation(standbys::kWanted).has_value();
    rules_.check_all();
    must(
        site_.person.patch(object, fmt::format(R"({{"metadata": {{"annotations": {{"{}": {}}}}}}})",
                                               standbys::kWanted, had_one ? "null" : "\"true\"")));
    note(had_one ? "standby ended" : "standby wanted", claim());
    if (had_one) {
      choose_files_of_source();
      rules_.forgive_losses(/*with_standbys=*/false);
    }
    expect_no_offer();
    return true;
  }

  void move(const std::string& sort, const boost::json::object& order) {
    const auto made = site_.person.create("volumemoves", order);
    if (!made) return note(sort + " failed", made.error().message);
    sometimes_interrupt();
    Object now;
    auto has_ended = [&] {
      now = site_.person.find("volumemoves", std::string(made->name()));
      return moves::Move(now).has_ended();
    };
    if (!site_.await(has_ended, minutes(1))) must(site_.person.remove(now));
    const moves::Move result(now);
    if (result.phase != moves::kSucceeded) return note(sort + " failed", result.message);
    note(sort, fmt::format("from {} to {}", result.source, result.target));
  }

  bool switch_over() {
    const auto standby = site_.standby_of(database());
    if (!standby || standby->state.phase != standbys::Phase::kCurrent || !both_run()) return false;
    if (one_in(2)) write_to(&database(), false);
    move("switch", moves::new_move(claim(), {standby->target}));
    return true;
  }

  bool fail_over() {
    const auto standby = site_.standby_of(database());
    Machine& source = site_.home_of(database());
    if (!standby || !standby->state.has_copy() || !site_.peer_of(source).powered) return false;
    if (one_in(2)) write_to(&database(), false);
    const bool is_forced = source.powered && (one_in(4) || !site_.runs(database()));
    if (source.powered && !is_forced) {
      pass(milliseconds(below(10'000)));
      cut(source);
      pass(kRest);
    }
    // A round that is under way may still arrive.
    for (const auto& machine : site_.cluster.machines()) {
      if (machine->powered) database().permitted.insert(Rules::copy_on(*machine, database()));
    }
    move(is_forced ? "forced failover" : "failover",
         moves::new_failover(claim(), {source.name, 0, is_forced}));
    return true;
  }

  // ---- deletions ----

  bool delete_snapshot() {
    const Object object = any_snapshot();
    if (!object || !both_run()) return false;
    rules_.check_all();
    if (!site_.person.remove(object)) return false;  // it was pruned meanwhile
    note("snapshot deleted",
         fmt::format("{}, {}", object.name(), name_of(snapshots::Snapshot(object).reason)));
    rules_.note_deletion(object);
    rules_.forgive_losses(/*with_standbys=*/true);
    expect_no_offer();
    return true;
  }

  bool delete_other() {
    Application& neighbour = site_.applications.back();
    if (one_in(3)) return toggle_standby();
    if (one_in(2) && &neighbour != &database() && !std::exchange(neighbour.is_deleted, true)) {
      must(site_.person.remove(site_.person.find("deployment", neighbour.name)));
      must(site_.person.remove(site_.person.find("pvc", neighbour.claims.front().name)));
      note("claim deleted", neighbour.name);
      return true;
    }
    const std::vector<Object> all = site_.person.list("volumestandbys");
    if (all.empty() || (has_booted_image_ && !both_run())) return false;
    choose_files_of_source();
    must(site_.person.remove(all.front()));
    note("VolumeStandby deleted", std::string(all.front().name()));
    expect_no_offer();
    return true;
  }

  // ---- machines ----

  void cut(Machine& machine) {
    note("power cut", machine.name);
    site_.power_off(machine);
  }
  void boot(Machine& machine) {
    note("boot", machine.name);
    site_.power_on(machine);
  }

  void sometimes_interrupt() {
    Machine& machine = any_machine();
    if (!one_in(4) || !machine.powered) return;
    pass(milliseconds(below(one_in(2) ? 100 : 4000)));
    cut(machine);
    pass(milliseconds(below(10'000)));
    boot(machine);
  }

  bool power_cut() {
    Machine& machine = any_machine();
    if (!machine.powered) return false;
    write_to(&database(), false);
    pass(milliseconds(below(10'000)));
    cut(machine);
    return true;
  }

  std::string image_of(const Machine& machine) const { return machine.directory + "-image"; }
  Machine& mostly_source() { return one_in(3) ? any_machine() : site_.home_of(database()); }

  bool save_image() {
    const Machine& machine = mostly_source();
    if (exists(image_of(machine)) && !one_in(4)) return false;
    take_image(machine.directory, image_of(machine));
    note("image taken", machine.name);
    write_to(&database(), false);
    return true;
  }

  // The image itself destroys what only this machine had. So the applications may start with its
  // files, unless a standby that can be asked has newer ones.
  bool boot_image() {
    Machine& machine = mostly_source();
    Machine& peer = site_.peer_of(machine);
    if (!exists(image_of(machine))) return save_image();
    if (!both_run()) return false;
    rules_.check_all();
    cut(machine);
    pass(kRest);
    const ImagePart part = one_in(3) ? ImagePart::kPool : ImagePart::kMachine;
    restore_image(image_of(machine), machine.directory, part);
    note(part == ImagePart::kPool ? "older pool" : "older machine", machine.name);
    has_booted_image_ = true;
    expect_no_offer();
    must(pool::mount_pool(machine.directory));
    rules_.forgive_losses(/*with_standbys=*/true);
    const bool is_peer_off = one_in(4);
    for (Application& one : site_.applications) {
      if (one.is_deleted || &site_.home_of(one) != &machine) continue;
      const Ledger files = read_ledger(live_path(machine, one.claims.front()));
      const Ledger copy = site_.standby_of(one) ? Rules::copy_on(peer, one) : Ledger();
      say(fmt::format("{} has the writes {} there, and {} on its standby", one.name, files, copy));
      if (is_peer_off || std::ranges::includes(files, copy)) one.permitted.insert(files);
    }
    if (is_peer_off) cut(peer);
    boot(machine);
    return true;
  }

  std::mt19937_64 random_;
  bool traces_;
  Played& out_;
  Site site_;
  Rules rules_;
  bool is_large_ = false, has_booted_image_ = false, has_failed_write_ = false;
  int writes_ = 0, releases_ = 0;
  std::map<std::pair<std::string, size_t>, size_t> shown_warnings_;  // by the run of a kubelet
};

}  // namespace

Played play(uint64_t seed, int steps, bool traces) {
  Played out;
  try {
    Player(seed, traces, &out).run(steps);
  } catch (const std::exception& error) {
    out.failure = error.what();
  }
  return out;
}

}  // namespace kubus::sim::pools
