optimize_least()
component(recording
  DEPS kubus_history_file kubus_inquiry kubus_kept_reads kubus_redaction kubus_request_files Boost::json fmt::fmt)
