// Checks the HTTP/2 requests of a node's restic before rclone gets them. rclone's server is meant
// for a client that owns the destination, and doesn't promise to confine a path with ".." to its
// root. Pure.
//
// Headers are decoded and encoded again without a table, so rclone can't read them differently.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

struct nghttp2_hd_inflater;

namespace kubus::machine {

// Whether restic needs such a request to read a repository or, with `writes`, to add a snapshot.
// Deletions pass for `rclone serve restic --append-only` to answer.
bool is_repository_request(std::string_view method, std::string_view path, bool writes);

class RequestGate {
 public:
  explicit RequestGate(bool writes);

  // Takes the next bytes of the client, and appends what the server may get. kForbidden ends the
  // connection: every later call returns it too.
  Status pass(std::string_view bytes, std::string* out);
  // Takes the next bytes of the server.
  void note_answer(std::string_view bytes);
  // Whether the client waits for an answer.
  bool has_open_requests() const { return !open_.empty(); }

 private:
  bool on_frame(std::string* out);
  bool on_header_block(std::string* out);

  bool writes_, refused_ = false;
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_;
  size_t unchecked_;           // bytes that pass as they are: the preface, or a frame's payload
  size_t frame_size_;          // what `frame_` must reach
  std::string frame_;          // a frame's header, and its payload if that has headers
  std::string first_, block_;  // of unfinished headers: the first frame's header, and the fragments
  std::set<uint32_t> open_;    // the streams of requests without a complete answer
  std::string answer_header_;  // the start of the server's next frame
  size_t answer_rest_ = 0;     // of the payload of its present one
};

}  // namespace kubus::machine
