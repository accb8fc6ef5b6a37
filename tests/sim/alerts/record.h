// What has really happened in a simulated cluster, and what its people have received. Times are
// the simulated seconds since the start, without the hours that were skipped.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::sim::alerts {

enum Subject : uint8_t { kDb, kWeb, kBlog, kNightly, kNode1, kNode2, kNode3, kSubjects };
// An application is a namespace. The machines count as one too.
enum Application : uint8_t { kShop, kNews, kBatch, kMachines, kApplications };

struct Names {
  Application application;
  std::string_view kind, name;
};
inline constexpr std::array<Names, kSubjects> kNames{{{kShop, "deployment", "db"},
                                                      {kShop, "deployment", "web"},
                                                      {kNews, "deployment", "blog"},
                                                      {kBatch, "cronjob", "nightly"},
                                                      {kMachines, "node", "n1"},
                                                      {kMachines, "node", "n2"},
                                                      {kMachines, "node", "n3"}}};
inline constexpr std::array<std::string_view, kApplications> kNamespaces{"shop", "news", "batch",
                                                                         ""};

enum class Condition : uint8_t { kWell, kDegraded, kDown };

struct Second {
  int64_t wall = 0;
  std::array<Condition, kSubjects> conditions{};
  // A fault that nobody has ordered is at work, or the application hasn't recovered from it yet.
  std::array<bool, kApplications> harmed{};
  bool can_alert = true;  // the control plane, the sender and the target work
  bool has_heartbeat = false;
};

struct Post {
  int time = 0;
  std::vector<std::string> lines;
};

struct Crash {
  int time = 0;
  Subject subject = kWeb;
};

struct Record {
  std::vector<Second> seconds;
  std::vector<Post> posts;
  std::vector<Crash> crashes;      // of containers that had been serving
  std::vector<int> sender_deaths;  // a message that is on its way then may come twice
  std::vector<std::string> diary;  // for people
};

}  // namespace kubus::sim::alerts
