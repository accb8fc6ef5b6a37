// How `kubus down` requests the kubelet to move and then to stop its Pods: two files in the
// kubelet's state directory, so it needs no bus. A request lasts as long as its process holds a
// lock: after Ctrl-C or a power cut, the Pods run again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus {

enum class MoveProgress : uint8_t {
  kPending,
  kMoving,  // the kubelet waits for replacements
  kEnded,   // the Pods may stop, whether they have moved or not
};

// In place of a number of Pods: all have ended, and standbys get their last rounds.
inline constexpr int64_t kAwaitsStandbys = -1;

class StopRequest {
 public:
  explicit StopRequest(std::string kubelet_dir) : dir_(std::move(kubelet_dir)) {}
  ~StopRequest();
  StopRequest(const StopRequest&) = delete;

  // Blocks while another process's request lasts. `seconds`: the longest wait for replacements.
  Status send_move(int64_t seconds);
  MoveProgress progress() const;
  // The same for the stop, which may follow a move. `seconds`: the longest grace period.
  Status send(int64_t seconds);
  // Returns the number of Pods that still run; nullopt: the kubelet hasn't answered yet.
  std::optional<int64_t> answer() const;

 private:
  Status send_text(const std::string& text);

  std::string dir_;
  int fd_ = -1;
};

// Blocks while a request lasts.
void await_stop_request(const std::string& kubelet_dir);

// For the kubelet. Returns the seconds of the request; nullopt: there is none.
std::optional<int64_t> read_stop_request(const std::string& kubelet_dir);
std::optional<int64_t> read_move_request(const std::string& kubelet_dir);

// Records that the machine stops on purpose, for the next start of its kubelet.
void note_shutdown(const std::string& kubelet_dir, int64_t unix_seconds);
// Returns the time of that note, if there is one, and removes it.
std::optional<int64_t> take_shutdown_note(const std::string& kubelet_dir);

void answer_stop_request(const std::string& kubelet_dir, int64_t running_pods);
void answer_move_request(const std::string& kubelet_dir, MoveProgress progress);

}  // namespace kubus
