// Writes an archive with the history of many Pods in a cluster "bench", as a store would have
// written it, for `kubus-store --restore`. usage:
//   memory-load FILE POD.json PODS CHANGES
// POD.json: a running Pod. CHANGES: in addition to the creations. Prints one JSON object on one
// line.
#include <sys/stat.h>

#include <boost/json.hpp>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <unordered_map>

#include "bus/host/work_loop.h"
#include "services/history/records/file/file.h"
#include "services/history/records/record.h"
#include "services/store/state/event_builder.h"
#include "tests/bench/load.h"
#include "tests/bench/past/pods.h"
#include "tests/bench/past/story.h"

namespace {

using namespace kubus;
using namespace kubus::bench;
using archive::RecordHeader;

constexpr size_t kBatch = 4096, kInFlight = 4;
constexpr size_t kShards = 2;  // by Pod

class Seeded : public bus::Random {
 public:
  uint64_t next() override {
    uint64_t z = state_ += 0x9E3779B97F4A7C15u;
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
    return z ^ (z >> 31);
  }

 private:
  uint64_t state_ = 7;
};

struct Written {
  std::string record;
  archive::Digest digest{};
};

// Encodes the records of some Pods' changes, as deltas where a store would. Any one thread.
class Writer {
 public:
  explicit Writer(const boost::json::object& like) : pods_(like) {}

  Written write(const Version& version) {
    store::Change change = pods_.change(version);
    ByteView event = store::build_event(&builder_, change, pods_.origin(version), version.links);
    RecordHeader header;
    header.type = static_cast<uint8_t>(change.type);
    header.kind = change.kind->number;
    header.oid = version.oid;
    header.marks = version.marks;
    header.event_size = static_cast<uint32_t>(event.size());
    Group& group = groups_[version.now.pod];
    stand(&group, &header);
    Written out{{}, archive::digest_of(event)};
    if (header.base != 0) {
      archive::Record whole{header, event, {}, {}, {}};
      out.record = archive::encode_delta(whole, group.bases.back().event).value_or("");
    }
    if (out.record.empty()) out.record = archive::encode_record(header, event, {});
    std::erase_if(group.bases,
                  [&](const Base& b) { return !archive::may_carry(b.place, header.place); });
    group.bases.push_back(
        {version.links.revision, header.place, Buffer(event.begin(), event.end())});
    return out;
  }

 private:
  struct Base {
    uint64_t revision = 0;
    uint16_t place = 0;
    Buffer event;
  };
  struct Group {
    uint16_t next = 0;        // place
    std::vector<Base> bases;  // the last version's base, its base, …
  };
  static void stand(Group* group, RecordHeader* header) {
    if (group->next == archive::kGroup) *group = {};
    header->place = group->next++;
    if (header->place == 0) return;
    while (group->bases.back().place != archive::base_place(header->place)) group->bases.pop_back();
    header->base = group->bases.back().revision;
  }

  Pods pods_;
  flatbuffers::FlatBufferBuilder builder_{8192};
  std::unordered_map<uint32_t, Group> groups_;  // by Pod
};

// Generates changes in order, encodes them on two workers, and writes them to the file in order.
class Maker {
 public:
  Maker(std::string path, const boost::json::object& like, uint32_t pods, uint64_t events)
      : path_(std::move(path)),
        story_(pods, events, random_),
        writers_{Writer(like), Writer(like)} {
    header_.cluster = "bench";
    header_.to = Revision(story_.revisions());
    trailer_.last = header_.to;
  }

  void run() {
    file_ = kubus::archive::FileWriter::create(path_, header_).value();
    bus::WorkLoop loop(kShards);
    workers_ = &loop.workers();
    for (size_t i = 0; i < kInFlight; ++i) begin();
    loop.run_until([this] { return in_flight_ == 0; });
    check(file_->finish(trailer_));
  }

 private:
  struct Batch {
    std::vector<Version> versions;
    std::vector<Written> written;
    size_t waiting = kShards;
  };
  using Shared = std::shared_ptr<Batch>;

  void begin() {
    ++in_flight_;
    auto batch = std::make_shared<Batch>();
    workers_->run(
        "story",
        [this, batch] {
          batch->versions = story_.next(kBatch);
          batch->written.resize(batch->versions.size());
        },
        [this, batch] {
          for (size_t shard = 0; shard < kShards; ++shard) write(batch, shard);
        });
  }
  void write(const Shared& batch, size_t shard) {
    workers_->run(
        "write " + std::to_string(shard),
        [this, batch, shard] {
          for (size_t i = 0; i < batch->versions.size(); ++i) {
            const Version& version = batch->versions[i];
            if (version.now.pod % kShards == shard)
              batch->written[i] = writers_[shard].write(version);
          }
        },
        [this, batch] {
          if (--batch->waiting > 0) return;
          workers_->run(
              "put", [this, batch] { put(*batch); },
              [this, batch] {
                --in_flight_;
                if (!batch->versions.empty()) begin();
              });
        });
  }
  void put(const Batch& batch) {
    Buffer block;
    for (size_t i = 0; i < batch.versions.size(); ++i) {
      const Written& written = batch.written[i];
      kubus::archive::Entry entry;
      entry.revision = batch.versions[i].links.revision;
      entry.record = as_bytes(written.record);
      kubus::archive::append_entry(&block, entry);
      trailer_.chain = archive::chain_next(trailer_.chain, written.digest);
      ++trailer_.count;
    }
    check(file_->add(block));
  }
  static void check(const Status& s) {
    if (s) return;
    std::fprintf(stderr, "memory-load: %s\n", s.error().message.c_str());
    std::exit(1);
  }

  std::string path_;
  kubus::archive::FileHeader header_;
  kubus::archive::FileTrailer trailer_;
  Seeded random_;
  Story story_;
  Writer writers_[kShards];
  std::unique_ptr<kubus::archive::FileWriter> file_;
  bus::Workers* workers_ = nullptr;
  size_t in_flight_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return std::fprintf(stderr, "usage: memory-load FILE POD.json PODS CHANGES\n"), 2;
  std::ifstream in(argv[2]);
  std::string text(std::istreambuf_iterator<char>(in), {});
  auto pods = static_cast<uint32_t>(std::strtoul(argv[3], nullptr, 10));
  uint64_t changes = std::strtoull(argv[4], nullptr, 10);
  int64_t began = now_ns();
  Maker(argv[1], boost::json::parse(text).as_object(), pods, changes).run();
  struct stat st {};
  stat(argv[1], &st);
  std::printf("{\"pods\": %u, \"changes\": %llu, \"bytes\": %llu, \"seconds\": %.1f}\n", pods,
              static_cast<unsigned long long>(changes), static_cast<unsigned long long>(st.st_size),
              static_cast<double>(now_ns() - began) / 1e9);
  return 0;
}
