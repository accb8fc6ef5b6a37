// Creates ConfigMaps of 1 KiB at a fixed rate while the members of a store fail, and then checks
// that each acknowledged one exists and no refused one does.
// usage: member-load CREDENTIALS RATE
// Answers each line of its standard input with one line of JSON:
//   members  the latest status of each member, by name
//   write    {"at_ns": N}, when a write that began after this line is acknowledged
//   finish   the figures, after the check; then it exits. The end of the input does the same.
// Times are those of CLOCK_MONOTONIC.
#include <boost/json.hpp>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <thread>

#include "bus/host/host.h"
#include "bus/kit/client.h"
#include "bus/kit/requests.h"
#include "bus/member_subjects.h"
#include "schemas/bus/members_generated.h"
#include "tests/bench/load.h"

namespace {

using namespace kubus;
using namespace kubus::bench;
namespace json = boost::json;

constexpr size_t kValueBytes = 1024;
constexpr int kMaxWriting = 2000;  // the store queues up to 4,096 requests of a caller
constexpr int kMaxReading = 256;
constexpr size_t kMaxReported = 5;

void print(const json::object& line) {
  std::cout << json::serialize(line) << std::endl;
}

class Load {
 public:
  Load(const bus::Credentials& credentials, int rate)
      : host_({.component = "bench", .credentials = credentials, .log_level = bus::Level::kError}),
        client_(host_.ports(), {ClusterName(credentials.cluster), Actor(credentials.actor)}),
        statuses_(host_.ports().bus.subscribe(bus::member_statuses(client_.subjects()),
                                              [this](const bus::Message& m) { on_status(m); })) {
    if (rate > 0) tick(1'000'000'000 / rate, now_ns());
  }

  int run() {
    // Detached, because a signal ends the loop while this thread waits for input.
    std::thread([this] {
      for (std::string line; std::getline(std::cin, line) && line != "finish";)
        host_.post([this, line] { on_command(line); });
      host_.post([this] { finish(); });
    }).detach();
    return host_.run();
  }

 private:
  struct Answered {
    uint64_t index;
    uint64_t revision;  // 0: refused
  };

  ObjectKey key(uint64_t index) const { return {&kind_, "default", random_name(seed_, index)}; }

  void on_command(const std::string& line) {
    if (line == "members") return print(members_);
    awaited_from_ = next_;
    write();
  }

  void on_status(const bus::Message& message) {
    flatbuffers::Verifier verifier(message.payload.data(), message.payload.size());
    if (!verifier.VerifyBuffer<wire::MemberStatus>(nullptr)) return;
    const auto* status = flatbuffers::GetRoot<wire::MemberStatus>(message.payload.data());
    members_[flatbuffers::GetString(status->name())] = {
        {"at_ns", now_ns()},
        {"role", wire::EnumNameMemberRole(status->role())},
        {"term", status->term()},
        {"settled", status->members_settled()},
        {"revision", status->revision()}};
  }

  void tick(int64_t interval_ns, int64_t due) {
    for (; due <= now_ns(); due += interval_ns) {
      if (writing_ < kMaxWriting) write();
    }
    timer_ = host_.ports().clock.after(std::chrono::nanoseconds(due - now_ns()),
                                       [=, this] { tick(interval_ns, due); });
  }

  void write() {
    uint64_t index = next_++;
    json::object value{{"metadata", {{"name", key(index).name}}},
                       {"data", {{"value", std::string(kValueBytes, 'x')}}}};
    ++writing_;
    client_.call(*kit::create_request(kind_, "default", value, {.return_object = false}),
                 [this, index, began = now_ns()](const Result<kit::Answer>& answer) {
                   --writing_;
                   on_written(index, began, answer);
                   if (finishing_ && writing_ == 0) check_more();
                 });
  }

  void on_written(uint64_t index, int64_t began, const Result<kit::Answer>& answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!status) {
      if (status.error().code != Code::kTimeout) answered_.push_back({index, 0});
      return report(++failed_, index, "failed: " + status.error().message);
    }
    int64_t now = now_ns();
    if (!latencies_.empty()) longest_pause_ = std::max(longest_pause_, now - last_answer_);
    last_answer_ = now;
    answered_.push_back({index, answer->outcome().revision()});
    latencies_.push_back(now - began);
    if (awaited_from_ && index >= *awaited_from_) {
      awaited_from_.reset();
      print({{"at_ns", now}});
    }
  }

  void report(size_t count, uint64_t index, const std::string& problem) const {
    if (count <= kMaxReported) std::cerr << key(index).name << " " << problem << "\n";
  }

  void finish() {
    timer_.reset();
    finishing_ = true;
    if (writing_ == 0) check_more();
  }

  void check_more() {
    for (; reading_ < kMaxReading && checked_ < answered_.size(); ++reading_) {
      Answered written = answered_[checked_++];
      client_.get(key(written.index), [this, written](const Result<Object>& found) {
        --reading_;
        on_read(written, found);
        check_more();
      });
    }
    if (reading_ > 0) return;
    print({{"acknowledged", latencies_.size()},
           {"failed", failed_},
           {"refused_but_written", refused_but_written_},
           {"lost", lost_},
           {"unchecked", unchecked_},
           {"longest_pause_ms", static_cast<double>(longest_pause_) / 1e6},
           {"p99_ms", percentile_ms(latencies_, 0.99)},
           {"max_ms", percentile_ms(latencies_, 1)}});
    host_.stop();
  }

  // Another revision means that the write was lost and then repeated.
  void on_read(const Answered& written, const Result<Object>& found) {
    if (!found && found.error().code != Code::kNotFound)
      return report(++unchecked_, written.index, "can't be read: " + found.error().message);
    uint64_t revision = found ? found->revision().value() : 0;
    if (revision == written.revision) return;
    if (written.revision == 0)
      return report(++refused_but_written_, written.index, "was refused but exists");
    report(++lost_, written.index,
           "was acknowledged at revision " + std::to_string(written.revision) + " but " +
               (found ? "has revision " + std::to_string(revision) : "is missing"));
  }

  bus::Host host_;
  kit::Client client_;
  std::unique_ptr<bus::Subscription> statuses_;
  std::unique_ptr<bus::Timer> timer_;
  const schema::KindInfo& kind_ = schema::builtin_kind("", "configmaps");
  const uint64_t seed_ = static_cast<uint64_t>(now_ns());
  json::object members_;
  std::vector<Answered> answered_;
  std::vector<int64_t> latencies_;
  std::optional<uint64_t> awaited_from_;  // the first write that answers the command "write"
  uint64_t next_ = 0;
  int64_t last_answer_ = 0, longest_pause_ = 0;
  int writing_ = 0, reading_ = 0;
  size_t checked_ = 0, failed_ = 0, refused_but_written_ = 0, lost_ = 0, unchecked_ = 0;
  bool finishing_ = false;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  auto credentials = bus::read_credentials(argv[1]);
  if (!credentials) {
    std::cerr << credentials.error().message << "\n";
    return 1;
  }
  return Load(*credentials, std::atoi(argv[2])).run();
}
