// Reads the events that a client asked for, page by page and without a gap, and writes them as JSON
// lines or server-sent events. The store authorizes every page. One thread at a time.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "bus/kit/event_filter.h"
#include "services/gateway/history/parameters.h"
#include "services/history/inquiry/events.h"

namespace kubus::gateway::history {

class EventPages {
 public:
  // Errors name the parameter or header.
  static Result<EventPages> of(const HttpRequest& request, const Arguments& arguments);

  // Blocks to read one page, and replaces `text` by its frames. After an error, the same page is
  // read again. `heartbeat`: also checks the rights to each kind, and ends with a bookmark.
  Status read(inquiry::Source& source, bool heartbeat, std::string* text);

  // The last page reached the store's newest revision, or the end of the range.
  bool current() const { return current_; }
  bool follows() const { return follow_; }
  bool ended() const { return ended_; }
  // A browser has reconnected after the end of the range.
  bool resumed_at_end() const { return resumed_at_end_; }
  bool server_sent() const { return server_sent_; }
  // Contains all the events that the client may get. Only of one resource if it has one.
  const bus::LaneId& lane() const { return lane_; }
  std::string error_frame(const boost::json::object& status) const;

 private:
  Status set_filters();
  Status open(inquiry::Source& source, std::string* text);
  Status check_rights(inquiry::Source& source) const;
  Status read_page(inquiry::Source& source, std::string* text);
  struct Newest;
  Result<Newest> read_newest(inquiry::Source& source) const;
  Status add_window(inquiry::Source& source, inquiry::Events events, Newest* newest) const;
  // Returns "" if the event doesn't match the search.
  std::string event_frame(const kit::EventView& event, const Object& before) const;
  bool wanted(const kit::EventView& event) const;
  std::string frame(const boost::json::object& value, Revision id) const;
  std::string mark(const char* type) const;

  Arguments arguments_;
  inquiry::NamedPoint since_;
  std::vector<kit::EventFilter> filters_;  // an event must match one
  std::vector<std::string> words_;         // of the search, in lower case
  uint64_t last_ = 0;
  bus::LaneId lane_;
  Revision position_, to_;  // to_: the range's end, or the newest revision at the start
  uint64_t left_ = 0;       // events until the limit
  bool server_sent_ = false, follow_ = false, resumes_ = false, opened_ = false, current_ = false,
       caught_up_ = false, ended_ = false, resumed_at_end_ = false;
};

}  // namespace kubus::gateway::history
