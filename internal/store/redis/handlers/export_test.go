package handlers

const RefreshMs = refreshMs
