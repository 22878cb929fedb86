package server

// Repairs returns how often this process has repaired its data directory.
func (s *Server) Repairs() uint64 { return s.node.Repairs() }
